// Moves 30 from alice to bob, at most once for the id. Exit status: 0 committed, 1 not, 2 unknown.
//
//     java Transfer.java http://127.0.0.1:7080 order-23
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

public class Transfer {
    static final String TRANSFER = """
        {"ops": [
            {"op": "add", "key": "dc1/alice", "by": -30, "min": 0},
            {"op": "add", "key": "dc2/bob", "by": 30}]}""";

    static int transfer(String gateway, String id) throws InterruptedException {
        String path = "/v1/txn/" + URLEncoder.encode(id, StandardCharsets.UTF_8).replace("+", "%20");
        HttpClient client = HttpClient.newHttpClient();
        HttpRequest request = HttpRequest.newBuilder(URI.create(gateway + path))
            .timeout(Duration.ofSeconds(15))
            .PUT(HttpRequest.BodyPublishers.ofString(TRANSFER))
            .build();
        for (int attempt = 0; attempt < 10; attempt++) {
            try {
                HttpResponse<String> response = client.send(request, HttpResponse.BodyHandlers.ofString());
                System.out.print(response.body());
                if (response.statusCode() == 200) return 0;
                if (response.statusCode() == 409) return 1;
                if (response.statusCode() < 500) break; // sending it again would not help
            } catch (IOException broken) {
                System.err.println(broken);
            }
            Thread.sleep(1000);
        }
        return 2;
    }

    public static void main(String[] args) throws InterruptedException {
        if (args.length != 2) {
            System.err.println("usage: java Transfer.java GATEWAY ID");
            System.exit(64);
        }
        System.exit(transfer(args[0], args[1]));
    }
}
