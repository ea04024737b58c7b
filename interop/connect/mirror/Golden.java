// Writes the files in crates/connect/connectors/mirror/src/tests/golden with the classes of Kafka's MirrorMaker. It is in their
// package, because most of them are not public.
package org.apache.kafka.connect.mirror;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.utils.AppInfoParser;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.runtime.ConnectorConfig;

public class Golden {
    static final String IDENTITY = "replication.policy.class=" + IdentityReplicationPolicy.class.getName();
    static final String[] POLICIES = {
        "topics=.*", IDENTITY, "replication.policy.separator=__", IDENTITY + ";replication.policy.separator=-",
        "replication.policy.separator=_;replication.policy.internal.topic.separator.enabled=false",
        "replication.policy.separator=;source.cluster.alias=", "topics=ord.*, (?i)c\\..*;topics.exclude=.*s",
        "topics=;heartbeats.replication.enabled=false", "topics.exclude="};
    static final String[] TOPICS = ("orders order B B. B.. B.t B.t. C.t C.B.t C.D.t C..B.t t.B B__t C__B__t B_t Bt .t __t _t t.replica "
        + "heartbeats B.heartbeats C.heartbeats C.B.heartbeats B-heartbeats C-heartbeats myheartbeats heartbeats.t "
        + "mm2-offsets.B.internal mm2-x_internal mm2-x__internal t.internal C.checkpoints.internal "
        + "C__checkpoints__internal Ccheckpointsinternal").split(" ");

    public static void main(String[] arguments) throws Exception {
        Path folder = Path.of(arguments[0]);
        write(folder.resolve("records.txt"), records());
        write(folder.resolve("policies.txt"), policies());
        write(folder.resolve("settings.txt"), settings());
        for (String name : List.of("simple", "secured", "three")) {
            write(folder.resolve(name + ".txt"), flows(folder.resolve(name + ".properties")));
        }
    }

    static void write(Path file, List<String> lines) throws Exception {
        lines.add(0, "# Kafka " + AppInfoParser.getVersion() + ", by interop/connect/mirror/run.sh --record");
        Files.write(file, lines);
    }

    static String bytes(byte[] key, byte[] value) {
        return HexFormat.of().formatHex(key) + " " + HexFormat.of().formatHex(value);
    }

    /** The kind, the inputs, the key, the value, and the source partition in the order of its map. */
    static List<String> records() {
        List<String> lines = new ArrayList<>();
        long[] numbers = {0, 1, 300, 1L << 40, Long.MAX_VALUE};
        String[] texts = {"a", "", "my-topic.1", "grüße-\uD83D\uDE00", "x".repeat(300)};
        for (int i = 0; i < texts.length; i++) {
            String first = texts[i], second = texts[(i + 1) % 5], third = texts[(i + 2) % 5];
            long upstream = numbers[i], downstream = numbers[(i + 2) % 5];
            TopicPartition partition = new TopicPartition(first, i * 70_000);
            String inputs = String.join(" ", first, second, third, "" + partition.partition(), "" + upstream, "" + downstream);
            OffsetSync sync = new OffsetSync(partition, upstream, downstream);
            lines.add("sync " + inputs + " " + bytes(sync.recordKey(), sync.recordValue()) + " " + MirrorUtils.wrapPartition(partition, second));
            Checkpoint checkpoint = new Checkpoint(second, partition, upstream, downstream, third);
            lines.add("checkpoint " + inputs + " " + bytes(checkpoint.recordKey(), checkpoint.recordValue()) + " " + checkpoint.connectPartition());
            Heartbeat heartbeat = new Heartbeat(first, second, upstream);
            lines.add("heartbeat " + inputs + " " + bytes(heartbeat.recordKey(), heartbeat.recordValue()) + " " + heartbeat.connectPartition());
        }
        return lines;
    }

    /** Settings of the flow from A to B, its internal topics, and each topic with its copy and whether it has one. */
    static List<String> policies() {
        List<String> lines = new ArrayList<>();
        for (String given : POLICIES) {
            Map<String, String> properties = new HashMap<>(
                Map.of("name", "m", "connector.class", "c", "source.cluster.alias", "A", "target.cluster.alias", "B"));
            for (String pair : given.split(";")) {
                properties.put(pair.split("=", 2)[0], pair.split("=", 2)[1]);
            }
            MirrorSourceConfig config = new MirrorSourceConfig(properties);
            MirrorSourceConnector connector = new MirrorSourceConnector(new SourceAndTarget(config.sourceClusterAlias(), "B"),
                config.replicationPolicy(), config.topicFilter(), config.configPropertyFilter(), config.heartbeatsReplicationEnabled());
            lines.add("settings " + given);
            lines.add("internal " + config.offsetSyncsTopic() + " " + config.checkpointsTopic());
            for (String topic : TOPICS) {
                lines.add("topic " + topic + " " + connector.formatRemoteTopic(topic) + " " + connector.shouldReplicateTopic(topic));
            }
        }
        return lines;
    }

    /** The settings of each connector with type and default, except those of TLS, SASL and all connectors. */
    static List<String> settings() {
        List<String> lines = new ArrayList<>();
        Map<String, ConfigDef> connectors = new TreeMap<>(Map.of("MirrorSourceConnector", new MirrorSourceConnector().config(),
            "MirrorCheckpointConnector", new MirrorCheckpointConnector().config(), "MirrorHeartbeatConnector", new MirrorHeartbeatConnector().config()));
        connectors.forEach((connector, definition) -> new TreeMap<>(definition.configKeys()).forEach((name, key) -> {
            if (!ConnectorConfig.configDef().names().contains(name) && !name.matches("(ssl|sasl)\\..*")) {
                String value = key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : "required";
                lines.add(String.join(" ", connector, name, key.type.name(), value));
            }
        }));
        return lines;
    }

    static List<String> flows(Path file) throws Exception {
        MirrorMakerConfig config = new MirrorMakerConfig(Utils.propsToStringMap(Utils.loadProps(file.toString())));
        List<SourceAndTarget> flows = new ArrayList<>(config.clusterPairs());
        flows.sort(Comparator.comparing(SourceAndTarget::toString));
        List<String> lines = new ArrayList<>();
        for (SourceAndTarget flow : flows) {
            section(lines, flow + " worker", config.workerConfig(flow));
            for (Class<?> connector : MirrorMaker.CONNECTOR_CLASSES) {
                section(lines, flow + " " + connector.getSimpleName(), config.connectorBaseConfig(flow, connector));
            }
            MirrorSourceConfig source = new MirrorSourceConfig(config.connectorBaseConfig(flow, MirrorSourceConnector.class));
            section(lines, flow + " source admin", source.sourceAdminConfig("role"));
            section(lines, flow + " source consumer", source.sourceConsumerConfig("role"));
            section(lines, flow + " source producer", source.sourceProducerConfig("role"));
            section(lines, flow + " target admin", source.targetAdminConfig("role"));
            section(lines, flow + " target consumer", source.targetConsumerConfig("role"));
            section(lines, flow + " target producer", source.targetProducerConfig("role"));
        }
        return lines;
    }

    static void section(List<String> lines, String title, Map<String, ?> properties) {
        lines.add("[" + title + "]");
        new TreeMap<>(properties).forEach((name, value) -> lines.add(name + "=" + value));
    }
}
