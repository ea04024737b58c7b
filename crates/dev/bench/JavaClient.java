import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The clients of the case java-lz4. Arguments: produce or consume, port, topic, number of records, and a file with values of
 * 1 KiB. Prints the seconds from the first record to the last.
 */
public final class JavaClient {
    private static final int VALUE_BYTES = 1024;

    public static void main(String[] arguments) throws Exception {
        String servers = "127.0.0.1:" + arguments[1];
        int count = Integer.parseInt(arguments[3]);
        long nanos = arguments[0].equals("produce")
                ? produce(servers, arguments[2], count, Files.readAllBytes(Path.of(arguments[4])))
                : consume(servers, arguments[2], count);
        System.out.println(nanos / 1e9);
    }

    private static long produce(String servers, String topic, int count, byte[] values) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "compression.type", "lz4");
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            var failure = new AtomicReference<Exception>();
            producer.partitionsFor(topic);
            long began = System.nanoTime();
            for (int number = 0; number < count; number++) {
                int from = number % (values.length / VALUE_BYTES) * VALUE_BYTES;
                byte[] value = Arrays.copyOfRange(values, from, from + VALUE_BYTES);
                producer.send(new ProducerRecord<>(topic, value), (written, error) -> failure.compareAndSet(null, error));
            }
            producer.flush();
            if (failure.get() != null) {
                throw failure.get();
            }
            return System.nanoTime() - began;
        }
    }

    private static long consume(String servers, String topic, int count) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", topic, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            long began = 0;
            for (int read = 0; read < count; ) {
                int polled = consumer.poll(Duration.ofSeconds(60)).count();
                if (polled == 0) {
                    throw new IllegalStateException("no record after " + read + " of " + count);
                }
                began = read == 0 ? System.nanoTime() : began;
                read += polled;
            }
            return System.nanoTime() - began;
        }
    }
}
