#include "tools/service_check/effect.h"

#include <ctype.h>
#include <math.h>

#include "lib/base/bytes.h"

enum { OLD_BEFORE, OLD_AFTER, NEW_BEFORE, NEW_AFTER, TEXTS };

#define TOLERANCE 1e-6L /* Decimal fractions are not exact in binary. */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Consumes a number such as -12.50, if the text starts with one. Unlike strtod(), it accepts no
 * exponent, hexadecimal digits or words. */
static bool take_number(const char **text, long double *number)
{
    const bool negative = **text == '-';
    const char *at = *text + negative;
    long double value = 0, unit = 1;
    if (!is_digit(*at))
        return false;
    for (; is_digit(*at); at++)
        value = value * 10 + (*at - '0');
    if (*at == '.' && is_digit(at[1]))
        for (at++; is_digit(*at); at++) {
            unit /= 10;
            value += unit * (*at - '0');
        }
    *number = negative ? -value : value;
    *text = at;
    return true;
}

static enum comparison compare_numbers(const char *text[TEXTS])
{
    enum comparison result = EFFECT_SAME;
    for (;;) {
        long double n[TEXTS] = {0};
        int numbers = 0;
        for (int i = 0; i < TEXTS; i++) {
            while (isspace((unsigned char)*text[i]))
                text[i]++;
            numbers += take_number(&text[i], &n[i]);
        }
        if (numbers == TEXTS) {
            if (fabsl((n[OLD_AFTER] - n[OLD_BEFORE]) - (n[NEW_AFTER] - n[NEW_BEFORE])) > TOLERANCE)
                result = EFFECT_DIFFERENT;
            continue;
        }
        const char c = *text[0];
        for (int i = 0; i < TEXTS; i++)
            if (numbers > 0 || *text[i]++ != c)
                return EFFECT_INCOMPARABLE;
        if (c == '\0')
            return result;
    }
}

static enum comparison compare(const struct effect *effect, const char *before, const char *after)
{
    if (strcmp(effect->before, before) == 0)
        return strcmp(effect->after, after) == 0 ? EFFECT_SAME : EFFECT_DIFFERENT;
    return compare_numbers((const char *[TEXTS]){effect->before, effect->after, before, after});
}

void effect_learn(struct effect *effect, const char *before, const char *after)
{
    const enum comparison comparison =
        effect->before == NULL ? EFFECT_INCOMPARABLE : compare(effect, before, after);
    effect->confirmed = comparison == EFFECT_SAME;
    effect->erratic |= comparison == EFFECT_DIFFERENT;
    effect_free(effect);
    effect->before = xstrdup(before);
    effect->after = xstrdup(after);
}

enum comparison effect_compare(const struct effect *effect, const char *before, const char *after)
{
    if (!effect->confirmed || effect->erratic)
        return EFFECT_INCOMPARABLE;
    return compare(effect, before, after);
}

void effect_free(struct effect *effect)
{
    free(effect->before);
    free(effect->after);
    effect->before = effect->after = NULL;
}
