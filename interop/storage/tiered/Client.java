// Producers and consumers of the Java client; java_client.py describes the arguments and the output.
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.zip.CRC32;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Client {
    static final Duration POLL = Duration.ofMillis(100);
    static final int PATIENCE_MS = 300_000;
    static volatile boolean isOver;
    static String bootstrap, topic;

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        bootstrap = arguments[1];
        topic = arguments[2];
        var threads = new ArrayList<Thread>();
        switch (arguments[0]) {
            case "read" -> read(arguments[3], true);
            case "follow" -> threads.add(new Thread(() -> read("read_uncommitted", false)));
            case "share" -> threads.add(new Thread(Client::share));
            case "transact" -> {
                threads.add(new Thread(() -> transact("short", 2)));
                threads.add(new Thread(() -> transact("long", 40)));
            }
            default -> throw new IllegalArgumentException(arguments[0]);
        }
        threads.forEach(Thread::start);
        if (!threads.isEmpty()) System.in.read();
        isOver = true;
        for (Thread thread : threads) thread.join();
        Runtime.getRuntime().halt(0);
    }

    static void print(ConsumerRecord<String, byte[]> record) {
        var checksum = new CRC32();
        checksum.update(record.value());
        System.out.println(record.partition() + " " + record.offset() + " " + record.key() + " " + checksum.getValue());
    }

    /** Without a policy for resets, an offset that is out of range ends the program. */
    static void read(String isolation, boolean stopsAtEnd) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "isolation.level", isolation,
            "auto.offset.reset", "none", "fetch.max.wait.ms", 100, "default.api.timeout.ms", PATIENCE_MS);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer());
        var partitions = consumer.partitionsFor(topic).stream().map(it -> new TopicPartition(topic, it.partition())).toList();
        consumer.assign(partitions);
        consumer.beginningOffsets(partitions).forEach(consumer::seek);
        var ends = consumer.endOffsets(partitions);
        while (!isOver && !(stopsAtEnd && partitions.stream().allMatch(it -> consumer.position(it) >= ends.get(it)))) {
            consumer.poll(POLL).forEach(Client::print);
        }
    }

    static void share() {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic, "fetch.max.wait.ms", 100);
        var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(topic));
        while (!isOver) consumer.poll(POLL).forEach(Client::print);
    }

    /** In each round, a transaction writes one record to every partition. */
    static void transact(String name, int rounds) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "transactional.id", name, "linger.ms", 0,
            "max.block.ms", PATIENCE_MS, "delivery.timeout.ms", PATIENCE_MS, "transaction.timeout.ms", PATIENCE_MS);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());
        var random = new Random(rounds);
        int partitions = producer.partitionsFor(topic).size();
        producer.initTransactions();
        for (int number = 0; !isOver; number++) {
            String key = name + "-" + number;
            producer.beginTransaction();
            for (int index = 0; index < rounds * partitions; index++) {
                byte[] value = new byte[100 + random.nextInt(400)];
                random.nextBytes(value);
                producer.send(new ProducerRecord<>(topic, index % partitions, key, value));
                pause(20);
            }
            producer.flush();
            boolean commits = number % 3 != 1;
            if (commits) producer.commitTransaction();
            else producer.abortTransaction();
            System.out.println(key + " " + (commits ? "committed " : "aborted ") + rounds);
        }
    }

    static void pause(int ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }
}
