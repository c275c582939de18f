package service

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

const toleranceSeconds = 5 * 60

var commentsAndQuotes = regexp.MustCompile(`#.*|["']`)

// loadKeys decodes the secrets. Its errors never contain a secret.
func loadKeys(file string, secrets []string) ([][]byte, error) {
	var keys [][]byte
	add := func(source, text string) error {
		text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimPrefix(text, "\ufeff"))
		for i, line := range strings.Split(text, "\n") {
			if line = strings.TrimSpace(commentsAndQuotes.ReplaceAllString(line, " ")); line == "" {
				continue
			}
			encoded, hasPrefix := strings.CutPrefix(line, "whsec_")
			key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
			if !hasPrefix || err != nil || len(key) < 24 || len(key) > 64 {
				return fmt.Errorf("line %d of %s must be whsec_ and the base64 of 24 to 64 bytes", i+1, source)
			}
			keys = append(keys, key)
		}
		return nil
	}
	if file != "" {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("cannot read the secret file: %w", err)
		}
		if !utf8.Valid(text) {
			return nil, fmt.Errorf("%s is not in UTF-8; convert it with 'iconv -f ENCODING -t UTF-8'", file)
		}
		if err := add(file, string(text)); err != nil {
			return nil, err
		}
	}
	for i, secret := range secrets {
		if err := add(fmt.Sprintf("Config.Secrets[%d]", i), secret); err != nil {
			return nil, err
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("there is no secret; set Config.SecretFile to the participant's service.secret")
	}
	return keys, nil
}

// verify checks a call's signature as the Standard Webhooks specification describes.
func verify(keys [][]byte, header http.Header, body []byte) error {
	id, timestamp := header.Get("webhook-id"), header.Get("webhook-timestamp")
	signatures := strings.Fields(header.Get("webhook-signature"))
	seconds, err := strconv.ParseInt(timestamp, 10, 64)
	if id == "" || err != nil || len(signatures) == 0 {
		return errors.New("the call needs the headers webhook-id, webhook-timestamp and webhook-signature")
	}
	if now := time.Now().Unix(); seconds < now-toleranceSeconds || seconds > now+toleranceSeconds {
		return errors.New("the timestamp differs from the service's clock by more than five minutes")
	}
	for _, key := range keys {
		mac := hmac.New(sha256.New, key)
		fmt.Fprintf(mac, "%s.%s.%s", id, timestamp, body)
		expected := []byte("v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil)))
		for _, signature := range signatures {
			if hmac.Equal([]byte(signature), expected) {
				return nil
			}
		}
	}
	return errors.New("no signature matches a secret of the service")
}
