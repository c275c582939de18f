package assent.client;

import static assent.client.Transport.list;

import com.fasterxml.jackson.databind.JsonNode;
import java.math.BigDecimal;
import java.util.List;

/**
 * A committed transaction.
 *
 * @param results one element for each operation if any operation reads or calls a service, and otherwise none
 * @param confirmed false if a database or a service has not yet confirmed that it has applied the commit
 * @param warning null, unless a failover or a restore may have discarded keys of this commit
 */
public record Commit(String id, String txid, long timestamp, String session, List<Result> results,
        boolean confirmed, String warning) {
    static Commit fromJson(JsonNode json) {
        return new Commit(json.get("id").asText(), json.get("txid").asText(), json.get("timestamp").asLong(),
                json.get("session").asText(), list(json.path("results"), Commit::result),
                !json.path("databases").asText().equals("unconfirmed"), json.path("warning").textValue());
    }

    private static Result result(JsonNode json) {
        if (json.has("lost")) {
            return new Result.Lost(json.get("lost").asText());
        }
        if (json.has("service")) {
            return new Result.Reply(json.get("service").asText(), Bytes.fromJson(json.get("result")));
        }
        if (json.has("entries")) {
            return new Result.Entries(list(json.get("entries"), entry -> Entry.fromJson(entry).orElseThrow()),
                    json.get("truncated").asBoolean());
        }
        if (json.has("rows")) {
            return new Result.Rows(json.get("count").asLong(),
                    list(json.get("columns"), column -> Bytes.fromJson(column).toString()),
                    list(json.get("rows"), row -> list(row, Commit::cell)));
        }
        return json.isNull() ? new Result.None() : new Result.Value(Entry.fromJson(json));
    }

    private static Object cell(JsonNode json) {
        if (json.has("number")) {
            String number = json.get("number").asText();
            return number.endsWith("NaN") || number.endsWith("Infinity") ? number : new BigDecimal(number);
        }
        if (json.isNumber()) {
            return json.decimalValue();
        }
        return json.has("hex") ? Bytes.fromJson(json) : json.textValue();
    }
}
