// A transactional producer of the Java client; transactions.py describes its commands. Arguments: bootstrap servers, id.
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

public class Transactor {
    static final int TIMEOUT_MS = 30_000;
    static Map<String, Object> settings;
    static KafkaProducer<String, String> producer;

    public static void main(String[] arguments) throws IOException, InterruptedException {
        // The short request timeout makes the producer repeat requests that a paused broker executes later.
        settings = Map.of("bootstrap.servers", arguments[0], "transactional.id", arguments[1], "linger.ms", 0,
            "request.timeout.ms", 5_000, "delivery.timeout.ms", TIMEOUT_MS, "max.block.ms", TIMEOUT_MS,
            "transaction.timeout.ms", TIMEOUT_MS, "metadata.max.age.ms", 5_000, "enable.metrics.push", false);
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            try {
                System.out.println("ok " + execute(line.split(" ")));
            } catch (KafkaException | ExecutionException | IllegalStateException error) {
                System.out.println("error " + error.toString().replace('\n', ' '));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    static String execute(String[] words) throws ExecutionException, InterruptedException {
        switch (words[0]) {
            case "init" -> replaceProducer();
            case "begin" -> producer.beginTransaction();
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "offset" -> sendOffset(new TopicPartition(words[1], Integer.parseInt(words[2])), words[3]);
            case "send" -> {
                String value = words.length > 5 ? words[5] : null;
                var record = new ProducerRecord<>(words[1], Integer.parseInt(words[2]), words[4], value);
                record.headers().add("id", words[3].getBytes(StandardCharsets.UTF_8));
                return Long.toString(producer.send(record).get().offset());
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    /** Without time to close, the old producer leaves its transaction open. */
    static void replaceProducer() {
        if (producer != null) producer.close(Duration.ZERO);
        producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
    }

    /** The group has no members, so there is no consumer that could describe it. */
    @SuppressWarnings("removal")
    static void sendOffset(TopicPartition partition, String group) {
        producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(1)), new ConsumerGroupMetadata(group));
    }
}
