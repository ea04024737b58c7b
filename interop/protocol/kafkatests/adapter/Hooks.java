package adapter;

import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.namedOneOf;

import java.io.File;
import java.io.OutputStream;
import java.io.PrintStream;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.SharedServer;
import net.bytebuddy.agent.ByteBuddyAgent;
import net.bytebuddy.agent.builder.AgentBuilder;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.asm.MemberSubstitution;
import net.bytebuddy.implementation.bytecode.assign.Assigner;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.test.SslManager;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.metadata.storage.Formatter;
import org.apache.kafka.server.common.MetadataVersion;

/**
 * Replaces methods of Kafka's classes while they are loaded. All of Kafka's harnesses create a BrokerServer or a
 * ControllerServer and call startup(), so the hooks of these two classes work for all harnesses.
 */
public final class Hooks {
    /** Returned by a hook to let the original method run. */
    private static final Object ORIGINAL = new Object();
    private static final Map<String, Hook> HOOKS = new HashMap<>();
    private static final String BROKER = "kafka.server.BrokerServer";
    private static final String CONTROLLER = "kafka.server.ControllerServer";
    private static final String KIT = "org.apache.kafka.common.test.";
    private static final Map<Integer, KeyPair> RSA_KEYS = new ConcurrentHashMap<>();
    private static final ThreadLocal<AtomicInteger> NEXT_KEY = ThreadLocal.withInitial(AtomicInteger::new);
    private static final ThreadLocal<Boolean> KEYS_WANTED = ThreadLocal.withInitial(() -> false);

    private interface Hook {
        Object call(Object self, Object[] arguments) throws Throwable;
    }

    private interface NodeHook {
        Object call(Node node, Object[] arguments) throws Throwable;
    }

    static void install(boolean klamm) {
        releasedFeaturesOnly();
        concurrentTests(klamm);
        cheapTests();
        if (klamm) externalNodes();
        else on(BROKER, "startup", (self, a) -> original(() -> TestRun.current().usedCluster = true));

        Map<String, List<String>> methods = new HashMap<>();
        for (String name : HOOKS.keySet()) {
            String[] parts = name.split("#");
            methods.computeIfAbsent(parts[0], type -> new ArrayList<>()).add(parts[1]);
        }
        AgentBuilder agent = new AgentBuilder.Default().disableClassFormatChanges()
            .with(AgentBuilder.Listener.StreamWriting.toSystemError().withErrorsOnly())
            .with(AgentBuilder.RedefinitionStrategy.RETRANSFORMATION);
        for (var entry : methods.entrySet()) {
            var matcher = namedOneOf(entry.getValue().toArray(String[]::new));
            agent = agent.type(named(entry.getKey()))
                .transform((type, d, l, m, p) -> type.visit(Advice.to(Interceptor.class).on(matcher)));
        }
        // QuorumTestHarness clears the JVM's JAAS configuration after every test, which would break a concurrent test.
        agent.type(named("kafka.server.QuorumTestHarness"))
            .transform((type, d, l, m, p) -> type.visit(MemberSubstitution.relaxed()
                .method(namedOneOf("clearProperty", "setConfiguration")).stub().on(named("tearDown"))))
            .installOn(ByteBuddyAgent.getInstrumentation());
    }

    /** The harnesses switch on unreleased versions of APIs and features, which a user's cluster does not have. */
    private static void releasedFeaturesOnly() {
        on("kafka.server.KafkaConfig", "unstableApiVersionsEnabled unstableFeatureVersionsEnabled",
            (self, a) -> Boolean.FALSE);
        on("org.apache.kafka.server.common.MetadataVersion", "latestTesting",
            (self, a) -> MetadataVersion.LATEST_PRODUCTION);
        on(KIT + "api.ClusterConfig", "metadataVersion", (self, a) -> {
            var field = self.getClass().getDeclaredField("metadataVersion");
            field.setAccessible(true);
            return ((MetadataVersion) field.get(self)).isProduction() ? ORIGINAL : MetadataVersion.LATEST_PRODUCTION;
        });
    }

    /** Removes the global state and checks through which concurrent tests would disturb each other. */
    private static void concurrentTests(boolean klamm) {
        on(KIT + "junit.ClusterTestExtensions", "beforeEach afterEach", (self, a) -> null); // they search for leaked threads
        on("kafka.server.QuorumTestHarness$", "verifyNoUnexpectedThreads", (self, a) -> null);
        on("kafka.utils.TestUtils$", "assertNoNonDaemonThreads", (self, a) -> null);
        for (String kind : List.of("Exit", "Halt")) {
            String exit = "org.apache.kafka.common.utils.internals.Exit";
            String name = kind.toLowerCase(Locale.ROOT);
            on(exit, "set" + kind + "Procedure", (self, a) -> TestRun.current().exitProcedures.put(name, a[0]));
            on(exit, "reset" + kind + "Procedure", (self, a) -> TestRun.current().exitProcedures.remove(name));
            on(exit, name, (self, a) -> {
                var procedure = (Exit.Procedure) TestRun.current().exitProcedures.get(name);
                if (procedure == null) throw new IllegalStateException(name + "(" + a[0] + ") was called");
                procedure.execute((Integer) a[0], a.length > 1 ? (String) a[1] : null);
                return null;
            });
        }
        // The tests of tools compare all of standard output, so concurrent tests must not print.
        on("org.apache.kafka.metadata.storage.Formatter", "run",
            (self, a) -> original(() -> ((Formatter) self).setPrintStream(new PrintStream(OutputStream.nullOutputStream()))));
        if (klamm) on(KIT + "JaasUtils", "refreshJavaLoginConfigParam",
            (self, a) -> TestRun.current().jaasFile = ((File) a[0]).getAbsolutePath());
    }

    /** Removes work that takes most of the processor time of a short test and does not affect the brokers. */
    private static void cheapTests() {
        on("org.apache.kafka.common.metrics.JmxReporter", "init metricChange metricRemoval", (self, a) -> null);
        on("org.apache.kafka.common.config.AbstractConfig", "logAll logUnused", (self, a) -> null);
        // No test needs more than 16 different keys.
        on("org.apache.kafka.test.TestSslUtils", "generateKeyPair", (self, a) -> !a[0].equals("RSA") ? ORIGINAL
            : RSA_KEYS.computeIfAbsent(NEXT_KEY.get().getAndIncrement() % 16, number -> rsaKey()));
        // Every cluster would generate a key and a certificate. This defers the work until the settings are read.
        on(KIT + "SslManager", "createSslConfig", (self, a) -> KEYS_WANTED.get() ? ORIGINAL : new AbstractMap<>() {
            private Map<Object, Object> settings;

            @Override
            public synchronized Set<Entry<Object, Object>> entrySet() {
                KEYS_WANTED.set(true);
                try {
                    if (settings == null) settings = new HashMap<>(((SslManager) self).createSslConfig());
                } finally {
                    KEYS_WANTED.set(false);
                }
                return settings.entrySet();
            }
        });
    }

    private static KeyPair rsaKey() {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
            generator.initialize(2048);
            return generator.generateKeyPair();
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void externalNodes() {
        on(KIT + "KafkaClusterTestKit", "close", (self, a) -> original(() -> Node.closing(self)));
        on("kafka.server.SharedServer", "stopForBroker stopForController", (self, a) -> null);
        onNode("kafka.server.SharedServer", "loader", (node, a) -> node.isAlive() ? node.stubs.loader() : null);

        onNode(BROKER, "startup", (node, a) -> node.startBroker());
        onNode(BROKER, "shutdown", (node, a) -> a.length == 0 ? ORIGINAL : node.stopBroker((Duration) a[0]));
        onNode(BROKER, "awaitShutdown", (node, a) -> null);
        onNode(BROKER, "isShutdown", (node, a) -> !node.isBroker());
        onNode(BROKER, "brokerState", (node, a) -> node.stubs.brokerState());
        onNode(BROKER, "boundPort", (node, a) -> node.port((ListenerName) a[0]));
        onNode(BROKER, "logManager", (node, a) -> node.stubs.logManager());
        onNode(BROKER, "replicaManager", (node, a) -> node.stubs.replicaManager());
        onNode(BROKER, "groupCoordinator", (node, a) -> node.stubs.groupCoordinator());
        onNode(BROKER, "dataPlaneRequestProcessor", (node, a) -> node.stubs.apis());
        onNode(BROKER, "lifecycleManager", (node, a) -> node.stubs.lifecycleManager());

        on(CONTROLLER, "startup", (self, a) -> {
            var server = (ControllerServer) self;
            return server.socketServerFirstBoundPortFuture().complete(Node.of(server.sharedServer()).startController());
        });
        onNode(CONTROLLER, "shutdown", (node, a) -> node.stopController());
        onNode(CONTROLLER, "awaitShutdown", (node, a) -> null);
        onNode(CONTROLLER, "controller", (node, a) -> node.stubs.controller());

        for (String server : List.of(BROKER, CONTROLLER)) {
            onNode(server, "socketServer", (node, a) -> node.stubs.socketServer());
            onNode(server, "metadataCache", (node, a) -> node.stubs.metadataCache());
            onNode(server, "authorizerPlugin", (node, a) -> node.stubs.authorizer());
            onNode(server, "credentialProvider", (node, a) -> node.stubs.credentialProvider());
            onNode(server, "tokenCache", (node, a) -> node.stubs.tokenCache());
            onNode(server, "raftManager", (node, a) -> node.stubs.raftManager());
            Stream.of("metrics quotaManagers brokerTopicStats transactionCoordinator shareCoordinator kafkaScheduler",
                    "logDirFailureChannel dataPlaneRequestHandlerPool clientToControllerChannelManager controllerApis",
                    "groupConfigManager clientMetricsManager brokerMetadataPublisher dynamicConfigHandlers tokenManager",
                    "registrationsPublisher quorumControllerMetrics controllerApisHandlerPool forwardingManager")
                .flatMap(line -> Stream.of(line.split(" ")))
                .forEach(part -> onNode(server, part, (node, a) -> {
                    throw new CannotRun(node.run, "internals: " + part);
                }));
        }
        on("org.apache.kafka.server.UncleanLeaderElectionTest", "getLeaderElectionCount", (self, a) ->
            TestRun.current().nodes.stream().filter(node -> node.config.getList("process.roles").contains("controller"))
                .mapToLong(node -> node.metric("kafka_controller_controllerstats_uncleanleaderelections").orElse(0)).sum());
        on("kafka.server.DynamicBrokerReconfigurationTest", "waitForConfigOnServer",
            (self, a) -> Node.of(sharedServer(a[0])).stubs.awaitSetting((String) a[1], (String) a[2]));
        // These tests end with a check of the JVM's metrics, after all checks of behaviour.
        on("kafka.api.EndToEndAuthorizationTest", "confirmReauthenticationMetrics", (self, a) -> null);
        onNode("kafka.server.SharedServer", "raftManager", (node, a) -> node.stubs.raftManager());
    }

    private static void on(String type, String methods, Hook hook) {
        for (String method : methods.split(" ")) HOOKS.put(type + "#" + method, hook);
    }

    private static void onNode(String type, String methods, NodeHook hook) {
        on(type, methods, (self, arguments) -> hook.call(Node.of(sharedServer(self)), arguments));
    }

    private static SharedServer sharedServer(Object server) {
        if (server instanceof BrokerServer broker) return broker.sharedServer();
        if (server instanceof ControllerServer controller) return controller.sharedServer();
        return (SharedServer) server;
    }

    private static Object original(Runnable before) {
        before.run();
        return ORIGINAL;
    }

    /** The result in an array, or null if the original method is to run. */
    public static Object[] call(String method, Object self, Object[] arguments) throws Throwable {
        Object result = HOOKS.get(method).call(self, arguments);
        return result == ORIGINAL ? null : new Object[] {result};
    }

    /** Byte Buddy copies these two methods into every hooked method. */
    static final class Interceptor {
        @Advice.OnMethodEnter(skipOn = Advice.OnNonDefaultValue.class)
        static Object enter(@Advice.Origin("#t\\##m") String method, @Advice.This(optional = true) Object self,
                @Advice.AllArguments Object[] arguments) throws Throwable {
            return Hooks.call(method, self, arguments);
        }

        @Advice.OnMethodExit
        static void exit(@Advice.Enter Object replaced,
                @Advice.Return(readOnly = false, typing = Assigner.Typing.DYNAMIC) Object result) {
            if (replaced != null) result = ((Object[]) replaced)[0];
        }
    }
}
