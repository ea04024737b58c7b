package adapter;

import java.io.File;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kafka.cluster.Partition;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import kafka.server.KafkaApis;
import kafka.server.ReplicaManager;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.authenticator.CredentialCache;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.PartitionRegistration;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.BrokerLifecycleManager;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.storage.internals.log.LogManager;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import org.apache.kafka.test.TestUtils;
import org.mockito.MockMakers;
import org.mockito.Mockito;

/**
 * Stubs for the parts of a broker that tests poll while they wait. Each answers from the node's metadata log, its
 * directories or its metrics. Any other method ends the test as "cannot run".
 */
final class Stubs {
    private final Node node;
    private final MetadataView view;
    private volatile boolean watched;

    private interface Answer {
        Object to(Object[] arguments) throws Throwable;
    }

    Stubs(Node node) {
        this.node = node;
        view = new MetadataView(node);
    }

    private MetadataImage image() {
        watched = true;
        return view.image();
    }

    /** A stopped node reports no applied offset, but tests still read its metadata. */
    void beforeStop() {
        if (watched && !node.run.closing) view.image();
    }

    private <T> T stub(Class<T> type, Map<String, Answer> answers) {
        String maker = Modifier.isFinal(type.getModifiers()) ? MockMakers.INLINE : MockMakers.SUBCLASS;
        return Mockito.mock(type, Mockito.withSettings().mockMaker(maker).stubOnly().defaultAnswer(call -> {
            String method = call.getMethod().getName();
            if (answers.containsKey(method)) return answers.get(method).to(call.getArguments());
            if (method.contains("$default$")) return call.callRealMethod();
            if (method.equals("toString")) return type.getSimpleName() + " of node " + id();
            throw new CannotRun(node.run, "internals: " + type.getSimpleName() + "." + method);
        }));
    }

    private int id() {
        return node.config.nodeId();
    }

    BrokerState brokerState() {
        if (node.isBroker()) return BrokerState.RUNNING;
        return node.wasStarted() ? BrokerState.SHUTTING_DOWN : BrokerState.NOT_RUNNING; // as Kafka's after a stop
    }

    SocketServer socketServer() {
        return stub(SocketServer.class, Map.of(
            "boundPort", a -> node.port((ListenerName) a[0]),
            "config", a -> node.config));
    }

    /** Kafka's own cache, whose image is updated before each call. */
    KRaftMetadataCache metadataCache() {
        var cache = new KRaftMetadataCache(id(), () -> KRaftVersion.KRAFT_VERSION_0);
        return Mockito.mock(KRaftMetadataCache.class,
            Mockito.withSettings().mockMaker(MockMakers.SUBCLASS).stubOnly().defaultAnswer(call -> {
                cache.setImage(image());
                return call.getMethod().invoke(cache, call.getRawArguments());
            }));
    }

    /** Waits until the node has applied the record that changes one of its settings. */
    Object awaitSetting(String name, String value) throws InterruptedException {
        TestUtils.waitForCondition(() -> Stream.of("", Integer.toString(id())).anyMatch(broker -> value.equals(
            image().configs().configMapForResource(new ConfigResource(ConfigResource.Type.BROKER, broker)).get(name)))
            || value.equals(node.config.originals().get(name)), name + " did not become " + value);
        Thread.sleep(1000); // Klamm reports the record as applied before it has loaded the stores that it names
        return null;
    }

    MetadataLoader loader() {
        return stub(MetadataLoader.class, Map.of("lastAppliedOffset", a -> view.appliedOffset()));
    }

    BrokerLifecycleManager lifecycleManager() {
        return stub(BrokerLifecycleManager.class, Map.of(
            "state", a -> brokerState(),
            "brokerEpoch", a -> image().cluster().broker(id()).epoch()));
    }

    KafkaApis apis() {
        return stub(KafkaApis.class, Map.of(
            "brokerId", a -> id(),
            "metadataCache", a -> metadataCache(),
            "authorizerPlugin", a -> authorizer(),
            "isConsumerGroupProtocolEnabled", a ->
                node.config.getList("group.coordinator.rebalance.protocols").contains("consumer")
                    && image().features().finalizedVersions().getOrDefault("group.version", (short) 0) > 0));
    }

    GroupCoordinator groupCoordinator() {
        return stub(GroupCoordinator.class, Map.of("groupMetadataTopicConfigs", a -> Map.of(
            "cleanup.policy", "compact",
            "compression.type", "producer",
            "segment.bytes", node.config.getInt("offsets.topic.segment.bytes").toString())));
    }

    scala.Option<Plugin<Authorizer>> authorizer() {
        Object name = node.config.originals().get("authorizer.class.name");
        if (name == null || name.toString().isEmpty()) return scala.Option.empty();
        Authorizer authorizer = stub(Authorizer.class, Map.of(
            "acls", a -> image().acls().acls().values().stream()
                .map(StandardAcl::toBinding).filter(((AclBindingFilter) a[0])::matches).toList(),
            "createAcls", a -> changeAcls(a[1], AclCreateResult.SUCCESS, admin ->
                admin.createAcls(((List<?>) a[1]).stream().map(AclBinding.class::cast).toList()).all()),
            "deleteAcls", a -> changeAcls(a[1], new AclDeleteResult(List.of()), admin ->
                admin.deleteAcls(((List<?>) a[1]).stream().map(AclBindingFilter.class::cast).toList()).all())));
        return scala.Option.apply(Plugin.wrapInstance(authorizer, null, "authorizer.class.name"));
    }

    /** Tests write ACLs directly into the controller's authorizer. Here they go to its listener. */
    private List<?> changeAcls(Object changes, Object success, Function<Admin, Future<?>> request) throws Exception {
        int port = node.port(new ListenerName(node.config.controllerListenerNames().get(0)));
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.controllers", "localhost:" + port))) {
            request.apply(admin).get();
        }
        return Collections.nCopies(((List<?>) changes).size(), CompletableFuture.completedFuture(success));
    }

    /** Tests keep the cache and wait for a user to appear in it. */
    CredentialProvider credentialProvider() throws Exception {
        var provider = new CredentialProvider(List.of(), null);
        var field = CredentialProvider.class.getField("credentialCache");
        field.setAccessible(true);
        field.set(provider, stub(CredentialCache.class, Map.of("cache", a -> {
            var mechanism = ScramMechanism.fromMechanismName((String) a[0]);
            return stub(CredentialCache.Cache.class, Map.of("get", user -> {
                var data = image().scram().mechanisms().getOrDefault(mechanism, Map.of()).get((String) user[0]);
                return data == null ? null : data.toCredential();
            }));
        })));
        return provider;
    }

    DelegationTokenCache tokenCache() {
        return stub(DelegationTokenCache.class, Map.of("tokens", a ->
            image().delegationTokens().tokens().values().stream().map(token -> token.tokenInformation()).toList()));
    }

    private LeaderAndEpoch quorumLeader() throws Exception {
        String state = Files.readString(new File(view.folder(), "quorum-state").toPath());
        int leader = number(state, "leaderId");
        return new LeaderAndEpoch(leader < 0 ? OptionalInt.empty() : OptionalInt.of(leader), number(state, "leaderEpoch"));
    }

    private static int number(String json, String field) {
        Matcher value = Pattern.compile("\"" + field + "\":\\s*(-?\\d+)").matcher(json);
        return value.find() ? Integer.parseInt(value.group(1)) : -1;
    }

    KafkaRaftManager<?> raftManager() {
        return stub(KafkaRaftManager.class, Map.of(
            "raftLog", a -> stub(RaftLog.class, Map.of("endOffset", b -> new LogOffsetMetadata(view.endOffset()))),
            "client", a -> stub(KafkaRaftClient.class, Map.of("leaderAndEpoch", b -> quorumLeader()))));
    }

    Controller controller() {
        return stub(Controller.class, Map.of(
            "isActive", a -> node.isAlive() && quorumLeader().isLeader(id()),
            "curClaimEpoch", a -> node.isAlive() && quorumLeader().isLeader(id()) ? quorumLeader().epoch() : -1,
            "findAllTopicIds", a -> CompletableFuture.completedFuture(new HashMap<>(image().topics().topicNameToIdView())),
            "findTopicIds", a -> {
                Map<Object, ResultOrError<Uuid>> found = new HashMap<>();
                Map<String, Uuid> ids = image().topics().topicNameToIdView();
                for (Object name : (Collection<?>) a[1]) {
                    found.put(name, ids.containsKey(name) ? new ResultOrError<>(ids.get(name))
                        : new ResultOrError<>(org.apache.kafka.common.protocol.Errors.UNKNOWN_TOPIC_OR_PARTITION, null));
                }
                return CompletableFuture.completedFuture(found);
            },
            "waitForReadyBrokers", a -> {
                while (image().cluster().brokers().values().stream().filter(b -> !b.fenced()).count() < (Integer) a[0]) {
                    Thread.sleep(50);
                }
                return CompletableFuture.completedFuture(null);
            }));
    }

    LogManager logManager() {
        return stub(LogManager.class, Map.of(
            "liveLogDirs", a -> node.config.logDirs().stream().map(File::new).filter(File::isDirectory).toList(),
            "getLog", a -> {
                if (a.length > 1 && (Boolean) a[1]) throw new CannotRun(node.run, "internals: future logs");
                return log((TopicPartition) a[0]);
            }));
    }

    ReplicaManager replicaManager() {
        return stub(ReplicaManager.class, Map.of(
            "logManager", a -> logManager(),
            "metadataCache", a -> metadataCache(),
            "localLog", a -> scala.Option.apply(log((TopicPartition) a[0]).orElse(null)),
            "getLog", a -> scala.Option.apply(log((TopicPartition) a[0]).orElse(null)),
            "localLogOrException", a -> log((TopicPartition) a[0]).orElseThrow(),
            "onlinePartition", a -> scala.Option.apply(partition((TopicPartition) a[0]))));
    }

    private Partition partition(TopicPartition name) {
        var topic = image().topics().getTopic(name.topic());
        PartitionRegistration state = topic == null ? null : topic.partitions().get(name.partition());
        if (state == null || !node.isBroker() || log(name).isEmpty()) return null;
        boolean leads = state.leader == id();
        return stub(Partition.class, Map.of(
            "isLeader", a -> leads,
            "getLeaderEpoch", a -> state.leaderEpoch,
            "leaderReplicaIdOpt", a -> scala.Option.apply(state.leader < 0 ? null : state.leader),
            "leaderIdIfLocal", a -> scala.Option.apply(leads ? id() : null),
            "leaderLogIfLocal", a -> scala.Option.apply(leads ? log(name).orElse(null) : null),
            "log", a -> scala.Option.apply(log(name).orElse(null)),
            "localLogOrException", a -> log(name).orElseThrow()));
    }

    private Optional<UnifiedLog> log(TopicPartition name) {
        return node.config.logDirs().stream().map(dir -> new File(dir, name.toString()).getAbsoluteFile())
            .filter(File::isDirectory).findFirst().map(dir -> stub(UnifiedLog.class, Map.of(
                "dir", a -> dir,
                "parentDir", a -> dir.getParent(),
                "topicPartition", a -> name,
                "logStartOffset", a -> gauge("logstartoffset", name),
                "logEndOffset", a -> gauge("logendoffset", name),
                "size", a -> gauge("size", name),
                "numberOfSegments", a -> List.of(dir.list((parent, file) -> file.endsWith(".log"))).size())));
    }

    private long gauge(String gauge, TopicPartition name) {
        return node.metric("kafka_log_log_" + gauge + "{", "topic=\"" + name.topic() + "\"",
            "partition=\"" + name.partition() + "\"").orElse(-1);
    }
}
