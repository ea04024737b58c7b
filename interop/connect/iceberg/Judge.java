import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.rest.RESTCatalog;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.eclipse.jetty.ee10.servlet.ServletContextHandler;
import org.eclipse.jetty.ee10.servlet.ServletHolder;
import org.eclipse.jetty.server.Server;

/** Apache Iceberg as a catalog, a reader and a second writer. Each line of input is a request in JSON, and gets one line. */
public final class Judge {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Map<Map<String, String>, RESTCatalog> CLIENTS = new HashMap<>();

    public static void main(String[] arguments) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        for (String line; (line = input.readLine()) != null; ) {
            output.println(respond(line));
        }
        System.exit(0);
    }

    private static String respond(String line) throws IOException {
        try {
            return JSON.writeValueAsString(Map.of("result", perform(JSON.readTree(line))));
        } catch (Exception error) {
            var trace = new StringWriter();
            error.printStackTrace(new PrintWriter(trace));
            return JSON.writeValueAsString(Map.of("error", trace.toString()));
        }
    }

    private static Object perform(JsonNode request) throws Exception {
        Map<String, String> settings = JSON.convertValue(request.get("settings"), new TypeReference<>() {});
        String action = request.get("action").asText();
        if (action.equals("serve")) {
            return serve(request.get("port").asInt(), settings);
        }
        Table table = CLIENTS.computeIfAbsent(settings, Judge::connect)
            .loadTable(TableIdentifier.parse(request.get("table").asText()));
        return switch (action) {
            case "rows" -> Reading.rows(table, request);
            case "files" -> Reading.files(table);
            case "reachable" -> Reading.reachable(table);
            case "rewrite" -> Writing.rewrite(table);
            case "delete" -> Writing.deleteByEquality(table, request.get("column").asText(), request.get("values"));
            case "tag" -> Writing.tag(table, request.get("name").asText());
            default -> throw new IllegalArgumentException("unknown action: " + action);
        };
    }

    private static RESTCatalog connect(Map<String, String> settings) {
        var client = new RESTCatalog();
        client.initialize("client", settings);
        return client;
    }

    private static int serve(int port, Map<String, String> settings) throws Exception {
        var catalog = new JdbcCatalog();
        catalog.initialize("lake", settings);
        var context = new ServletContextHandler();
        context.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(catalog))), "/*");
        var server = new Server(new InetSocketAddress("127.0.0.1", port));
        server.setHandler(context);
        server.start();
        return port;
    }
}
