package adapter;

import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Properties;

/**
 * Kafka's tests of authorization use a plug-in that names every client of the listener CLIENT "User:client". Klamm
 * loads no plug-ins, so this relay accepts the connections of that listener and authenticates each as that user.
 */
final class LoginRelay implements AutoCloseable {
    static final String LISTENER = "CLIENT";
    private static final String PLUG_IN = "kafka.api.AbstractAuthorizerIntegrationTest$PrincipalBuilder";
    private final ServerSocket front = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());

    /** Removes the plug-in from the settings, if it is there. Clients of the other listeners are super users. */
    static boolean replacesPlugIn(Properties properties) {
        if (!properties.remove("principal.builder.class", PLUG_IN)) return false;
        properties.put("super.users", "User:ANONYMOUS");
        return true;
    }

    LoginRelay(Properties properties, int nodePort) throws IOException {
        String protocols = "listener.security.protocol.map";
        properties.put(protocols, properties.getProperty(protocols).replace("CLIENT:PLAINTEXT", "CLIENT:SASL_PLAINTEXT"));
        properties.put("listener.name.client.sasl.enabled.mechanisms", "PLAIN");
        properties.put("listener.name.client.plain.sasl.jaas.config",
            "org.apache.kafka.common.security.plain.PlainLoginModule required user_client=\"test\";");
        String advertised = properties.getProperty("advertised.listeners", properties.getProperty("listeners"));
        properties.put("advertised.listeners", advertised.replace(":" + nodePort, ":" + port()));
        background(() -> {
            while (true) {
                Socket client = front.accept();
                background(() -> relay(client, nodePort));
            }
        });
    }

    int port() {
        return front.getLocalPort();
    }

    @Override
    public void close() throws IOException {
        front.close();
    }

    private static void relay(Socket client, int nodePort) throws IOException {
        try (client; Socket node = new Socket(InetAddress.getLoopbackAddress(), nodePort)) {
            client.setTcpNoDelay(true);
            node.setTcpNoDelay(true);
            exchange(node, 17, "\0\5PLAIN"); // SaslHandshake
            exchange(node, 36, "\0\0\0\14\0client\0test"); // SaslAuthenticate
            background(() -> {
                try (node) {
                    client.getInputStream().transferTo(node.getOutputStream());
                }
            });
            node.getInputStream().transferTo(client.getOutputStream());
        }
    }

    /** Sends version 1 of a request and skips the response. */
    private static void exchange(Socket node, int api, String body) throws IOException {
        var request = new ByteArrayOutputStream();
        var out = new DataOutputStream(request);
        out.writeInt(10 + body.length());
        out.writeShort(api);
        out.writeShort(1);
        out.writeInt(0); // correlation id
        out.writeShort(-1); // no client id
        out.write(body.getBytes(StandardCharsets.ISO_8859_1));
        node.getOutputStream().write(request.toByteArray());
        var in = new DataInputStream(node.getInputStream());
        in.skipNBytes(in.readInt());
    }

    private interface Work {
        void run() throws IOException;
    }

    private static void background(Work work) {
        Thread thread = new Thread(() -> {
            try {
                work.run();
            } catch (IOException closed) {
                // The client or the node has closed its connection.
            }
        }, "login-relay");
        thread.setDaemon(true);
        thread.start();
    }
}
