// The reader of the Java client, for all versions from 2.1 on; ../../README.md describes its input and output.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class Reader {
    static void read(String job, String bootstrap, String topic, String isolation) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "isolation.level", isolation,
            "enable.auto.commit", "false");
        var hex = HexFormat.of();
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            var partitions = List.of(new TopicPartition(topic, 0));
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    var value = record.value() == null ? new byte[0] : record.value();
                    var hash = hex.formatHex(MessageDigest.getInstance("SHA-256").digest(value));
                    System.out.println(job + " " + record.offset() + " " + hex.formatHex(record.key()) + " " + hash);
                    if (Arrays.equals(record.key(), "end".getBytes())) {
                        return;
                    }
                }
            }
        } catch (Exception error) {
            System.out.println(job + " error " + error.toString().replace('\n', ' '));
        }
    }

    public static void main(String[] arguments) throws Exception {
        new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split(" "))
            .forEach(words -> new Thread(() -> read(words[0], words[1], words[2], words[3])).start());
        Runtime.getRuntime().halt(0);
    }
}
