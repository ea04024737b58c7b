import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.runtime.AbstractStatus;
import org.apache.kafka.connect.runtime.ConnectorStatus;
import org.apache.kafka.connect.runtime.TaskStatus;
import org.apache.kafka.connect.runtime.TopicStatus;
import org.apache.kafka.connect.runtime.distributed.ExtendedAssignment;
import org.apache.kafka.connect.runtime.distributed.ExtendedWorkerState;
import org.apache.kafka.connect.runtime.distributed.IncrementalCooperativeConnectProtocol;
import org.apache.kafka.connect.storage.KafkaConfigBackingStore;
import org.apache.kafka.connect.storage.KafkaStatusBackingStore;
import org.apache.kafka.connect.util.ConnectorTaskId;

/** Prints what Connect's classes write to their group and their topics: crates/connect/worker/src/tests/java.txt. */
public class Recorded {
    static final JsonConverter JSON = new JsonConverter();
    static final ConnectorTaskId TASK = new ConnectorTaskId("a-1", 2);

    public static void main(String[] arguments) throws Exception {
        JSON.configure(Map.of("schemas.enable", "false"), false);
        System.out.println("# Printed by interop/connect/herder/Recorded.java with Kafka 4.4.0");
        group();
        configs();
        statuses();
        for (String algorithm : List.of("HmacSHA256", "HmacSHA384", "HmacSHA512", "HmacSHA1")) {
            Mac mac = Mac.getInstance(algorithm);
            mac.init(new SecretKeySpec(new byte[] {1, 2, 3}, "HmacSHA256"));
            int keyBytes = javax.crypto.KeyGenerator.getInstance(algorithm).generateKey().getEncoded().length;
            String signature = Base64.getEncoder().encodeToString(mac.doFinal("[]".getBytes(StandardCharsets.UTF_8)));
            System.out.println("signature " + algorithm + " " + keyBytes + ":" + signature);
        }
    }

    static void group() {
        var assignment = new ExtendedAssignment((short) 2, (short) 0, "m", "http://l:1/", 7, list("a-1", "ä"),
                list(new ConnectorTaskId("a-1", 0), TASK), list(), list(new ConnectorTaskId("b", 1)), 500);
        var failed = new ExtendedAssignment((short) 2, (short) 1, "m", "http://l:1/", 7, list(), list(), list(), list(), 0);
        bytes("assignment full", IncrementalCooperativeConnectProtocol.serializeAssignment(assignment, true));
        bytes("assignment failed", IncrementalCooperativeConnectProtocol.serializeAssignment(failed, true));
        bytes("metadata new", IncrementalCooperativeConnectProtocol.serializeMetadata(new ExtendedWorkerState("http://w:2/", -1, null), true));
        bytes("metadata full", IncrementalCooperativeConnectProtocol.serializeMetadata(new ExtendedWorkerState("http://w:2/", 9, assignment), true));
    }

    static void configs() {
        config(KafkaConfigBackingStore.CONNECTOR_KEY("a-1"), KafkaConfigBackingStore.CONNECTOR_CONFIGURATION_V0, Map.of("k", "\"ä\n"));
        config(KafkaConfigBackingStore.TASK_KEY(TASK), KafkaConfigBackingStore.TASK_CONFIGURATION_V0, Map.of("k", "v"));
        config(KafkaConfigBackingStore.COMMIT_TASKS_KEY("a-1"), KafkaConfigBackingStore.CONNECTOR_TASKS_COMMIT_V0, 3);
        config(KafkaConfigBackingStore.TARGET_STATE_KEY("a-1"), KafkaConfigBackingStore.TARGET_STATE_V1, "PAUSED", "STOPPED");
        config(KafkaConfigBackingStore.TASK_COUNT_RECORD_KEY("a-1"), KafkaConfigBackingStore.TASK_COUNT_RECORD_V0, 3);
        config(KafkaConfigBackingStore.RESTART_KEY("a-1"), KafkaConfigBackingStore.RESTART_REQUEST_V0, true, false);
        config(KafkaConfigBackingStore.SESSION_KEY_KEY, KafkaConfigBackingStore.SESSION_KEY_V0, "AQID", "HmacSHA256", 1700000000000L);
        config(KafkaConfigBackingStore.LOGGER_CLUSTER_KEY("org.x"), KafkaConfigBackingStore.LOGGER_LEVEL_V0, "DEBUG");
    }

    static void statuses() throws Exception {
        var store = new KafkaStatusBackingStore(Time.SYSTEM, JSON, null, "");
        Method status = KafkaStatusBackingStore.class.getDeclaredMethod("serialize", AbstractStatus.class);
        Method topic = KafkaStatusBackingStore.class.getDeclaredMethod("serializeTopicStatus", TopicStatus.class);
        status.setAccessible(true);
        topic.setAccessible(true);
        record("status " + KafkaStatusBackingStore.CONNECTOR_STATUS_PREFIX + "a-1",
                status.invoke(store, new ConnectorStatus("a-1", AbstractStatus.State.RUNNING, "w:2", 4, "4.4.0")));
        record("status " + KafkaStatusBackingStore.TASK_STATUS_PREFIX + TASK,
                status.invoke(store, new TaskStatus(TASK, AbstractStatus.State.FAILED, "w:2", 5, "why", null)));
        record("status " + KafkaStatusBackingStore.TOPIC_STATUS_PREFIX + "t" + KafkaStatusBackingStore.TOPIC_STATUS_SEPARATOR + "a-1",
                topic.invoke(store, new TopicStatus("t", TASK, 1700000000000L)));
    }

    static void config(String key, Schema schema, Object... values) {
        Struct struct = new Struct(schema);
        for (int index = 0; index < values.length; index++) {
            struct.put(schema.fields().get(index), values[index]);
        }
        record("config " + key, JSON.fromConnectData("t", schema, struct));
    }

    static void record(String start, Object value) {
        System.out.println(start + " " + new String((byte[]) value, StandardCharsets.UTF_8));
    }

    static void bytes(String start, ByteBuffer buffer) {
        System.out.println(start + " " + HexFormat.of().formatHex(buffer.array()));
    }

    @SafeVarargs
    static <T> List<T> list(T... items) {
        return new ArrayList<>(List.of(items));
    }
}
