import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

import com.sun.management.OperatingSystemMXBean;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.ByteBufferDeserializer;

/**
 * The jobs of src/ with the Java client. Reads one job per line, with tabs between its words, and answers with a line of
 * JSON, so that compiled code is kept from job to job.
 */
public final class Bench {
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private final Map<String, String> words;
    private final Map<String, Double> figures = new HashMap<>();
    private final String topic;
    private final int records;
    private final byte[][] values;

    private Bench(String line) throws IOException {
        words = Arrays.stream(line.split("\t")).map(word -> word.split("=", 2))
            .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
        topic = words.get("topic");
        records = number("records");
        byte[] text = Files.readAllBytes(Path.of(words.get("values")));
        int size = number("size");
        values = new byte[text.length / size][];
        Arrays.setAll(values, at -> Arrays.copyOfRange(text, at * size, (at + 1) * size));
    }

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            System.out.println(new Bench(line).run());
        }
    }

    private String run() throws Exception {
        switch (words.get("mode")) {
            case "produce" -> produce();
            case "consume" -> receive(number -> { });
            case "latency" -> latency();
            default -> throw new IllegalArgumentException("there is no mode " + words.get("mode"));
        }
        var peak = Files.readAllLines(Path.of("/proc/self/status")).stream().filter(line -> line.startsWith("VmHWM:"));
        figures.put("peak_kib", Double.valueOf(peak.findFirst().orElseThrow().replaceAll("\\D", "")));
        return figures.entrySet().stream().map(figure -> "\"" + figure.getKey() + "\": " + figure.getValue())
            .collect(Collectors.joining(", ", "{", "}"));
    }

    private int number(String name) {
        return Integer.parseInt(words.get(name));
    }

    private Map<String, Object> settings(String prefix) {
        return words.keySet().stream().filter(name -> name.startsWith(prefix))
            .collect(Collectors.toMap(name -> name.substring(prefix.length()), words::get));
    }

    private KafkaProducer<byte[], byte[]> producer() {
        return new KafkaProducer<>(settings("producer."), new ByteArraySerializer(), new ByteArraySerializer());
    }

    private ProducerRecord<byte[], byte[]> record(long number) {
        byte[] value = values[(int) (number % values.length)];
        return new ProducerRecord<>(topic, ByteBuffer.allocate(Long.BYTES).putLong(number).array(), value);
    }

    /** User and system time of all threads, those of the collector and the compiler included. */
    private static long cpuNanos() {
        return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getProcessCpuTime();
    }

    private void stop(long cpuNanos, long started) {
        figures.put("cpu_seconds", (cpuNanos() - cpuNanos) / 1e9);
        figures.put("seconds", (System.nanoTime() - started) / 1e9);
    }

    private static void check(String what, long found, long wanted) {
        if (found != wanted) {
            throw new IllegalStateException(what + ": " + found + ", not " + wanted);
        }
    }

    private void produce() throws Exception {
        var acknowledged = new AtomicInteger();
        Callback count = (stored, error) -> acknowledged.addAndGet(error == null ? 1 : 0);
        try (var producer = producer()) {
            producer.send(record(0), count).get();
            long cpuNanos = cpuNanos(), started = System.nanoTime();
            for (int number = 1; number < records; number++) {
                producer.send(record(number), count);
            }
            producer.flush();
            stop(cpuNanos, started);
        }
        check("acknowledged records", acknowledged.get(), records);
    }

    private void receive(IntConsumer received) {
        var slices = new ByteBufferDeserializer();
        try (var consumer = new KafkaConsumer<>(settings("consumer."), slices, slices)) {
            long cpuNanos = cpuNanos(), started = 0, count = 0, numbers = 0, bytes = 0;
            var partitions = IntStream.range(0, number("partitions")).mapToObj(at -> new TopicPartition(topic, at)).toList();
            consumer.assign(partitions);
            partitions.forEach(partition -> consumer.seek(partition, 0));
            while (count < records) {
                var polled = consumer.poll(PATIENCE);
                if (polled.isEmpty()) {
                    break;
                }
                if (count == 0) {
                    started = System.nanoTime();
                }
                for (var record : polled) {
                    long number = record.key().getLong();
                    count++;
                    numbers += number;
                    bytes += record.value().remaining();
                    received.accept((int) number);
                }
            }
            stop(cpuNanos, started);
            check("records", count, records);
            check("sum of keys", numbers, count * (count - 1) / 2);
            check("bytes", bytes, count * values[0].length);
        }
    }

    private void latency() throws Exception {
        long[] sent = new long[records], acknowledged = new long[records], received = new long[records];
        var first = new CountDownLatch(1);
        var reader = new FutureTask<Void>(() -> receive(number -> {
            received[number] = System.nanoTime();
            first.countDown();
        }), null);
        new Thread(reader).start();
        try (var producer = producer()) {
            IntConsumer send = number -> {
                sent[number] = System.nanoTime();
                producer.send(record(number), (stored, error) -> acknowledged[number] = error == null ? System.nanoTime() : 0);
            };
            send.accept(0);
            if (!first.await(PATIENCE.toSeconds(), TimeUnit.SECONDS)) {
                throw new IllegalStateException("the first record was not received");
            }
            pace(send);
            reader.get();
        }
        percentiles("ack", sent, acknowledged);
        percentiles("receive", sent, received);
    }

    private void pace(IntConsumer send) {
        long interval = 1_000_000_000L / number("rate"), due = System.nanoTime();
        for (int number = 1; number < records; number++) {
            due += interval;
            while (System.nanoTime() < due) {
                LockSupport.parkNanos(due - System.nanoTime());
            }
            send.accept(number);
        }
    }

    /** In milliseconds, without the first fifth of the records. */
    private void percentiles(String name, long[] sent, long[] ends) {
        check("records with a time of " + name, Arrays.stream(ends).filter(end -> end != 0).count(), records);
        long[] spans = IntStream.range(records / 5, records).mapToLong(at -> ends[at] - sent[at]).sorted().toArray();
        figures.put(name + "_p50", spans[spans.length * 50 / 100] / 1e6);
        figures.put(name + "_p99", spans[spans.length * 99 / 100] / 1e6);
    }
}
