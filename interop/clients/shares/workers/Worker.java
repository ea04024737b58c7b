// Share consumers of the Java client; jobs.py describes the arguments and the output.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Worker {
    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        for (int index = 2; index < arguments.length; index++) {
            String member = arguments[index];
            new Thread(() -> consume(arguments[0], arguments[1], member)).start();
        }
        System.in.read();
        Runtime.getRuntime().halt(0);
    }

    static AcknowledgeType decide(String job, int count) {
        if (job.startsWith("reject")) return AcknowledgeType.REJECT;
        boolean fails = job.startsWith("fail") || job.startsWith("retry") && count < 3;
        return fails ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
    }

    static void consume(String bootstrap, String topic, String member) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", member.split("/")[0],
            "share.acknowledgement.mode", "explicit", "max.poll.records", 20, "fetch.max.wait.ms", 50,
            "share.acquire.mode", member.endsWith("0") ? "batch_optimized" : "record_limit");
        var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            var records = consumer.poll(Duration.ofSeconds(1));
            if (records.isEmpty()) continue;
            for (var record : records) {
                int count = record.deliveryCount().orElseThrow();
                System.out.println("got " + member + " " + record.partition() + " " + record.offset() + " " + count + " "
                    + System.currentTimeMillis() + " " + record.key() + " " + record.value());
                consumer.acknowledge(record, decide(record.value(), count));
            }
            System.out.println("sent " + member + " " + System.currentTimeMillis());
            consumer.commitSync(Duration.ofSeconds(60)).forEach((partition, error) -> {
                if (error.isEmpty()) System.out.println("confirmed " + member + " " + partition.partition());
            });
        }
    }
}
