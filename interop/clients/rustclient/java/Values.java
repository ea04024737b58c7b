import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.Properties;
import java.util.Set;
import java.util.UUID;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;

/**
 * `Values SETTINGS` sends each line `TYPE tab TEXT` of its input as a value to the topic java-TYPE, and then a null. It
 * prints the values of the topics rust-TYPE in the same form, up to their nulls.
 */
public class Values {
    static final ObjectMapper JSON = new ObjectMapper();

    record Format<T>(Serde<T> serde, Function<String, T> parse, Function<T, String> print) {
        byte[] bytes(String text) {
            return serde.serializer().serialize("", parse.apply(text));
        }

        String text(byte[] bytes) {
            return print.apply(serde.deserializer().deserialize("", bytes));
        }
    }

    static Format<?> format(String type) {
        return switch (type) {
            case "i16" -> new Format<Short>(Serdes.Short(), Short::valueOf, Object::toString);
            case "i32" -> new Format<Integer>(Serdes.Integer(), Integer::valueOf, Object::toString);
            case "i64" -> new Format<Long>(Serdes.Long(), Long::valueOf, Object::toString);
            case "f32" -> new Format<Float>(Serdes.Float(), Float::valueOf, Object::toString);
            case "f64" -> new Format<Double>(Serdes.Double(), Double::valueOf, Object::toString);
            case "bool" -> new Format<Boolean>(Serdes.Boolean(), Boolean::valueOf, Object::toString);
            case "string", "str" -> new Format<String>(Serdes.String(), text -> text, text -> text);
            case "uuid" -> new Format<UUID>(Serdes.UUID(), UUID::fromString, Object::toString);
            case "json" -> new Format<String>(Serdes.String(), text -> json(text).toPrettyString(), text -> json(text).toString());
            default -> new Format<byte[]>(Serdes.ByteArray(), HexFormat.of()::parseHex, HexFormat.of()::formatHex);
        };
    }

    static JsonNode json(String text) {
        try {
            return JSON.readTree(text);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** Returns the types. */
    static Set<String> write(Properties settings) {
        var types = new LinkedHashSet<String>();
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            Lines.input().lines().map(line -> line.split("\t", 2)).forEach(parts -> {
                types.add(parts[0]);
                producer.send(new ProducerRecord<>("java-" + parts[0], format(parts[0]).bytes(parts[1])));
            });
            types.forEach(type -> producer.send(new ProducerRecord<>("java-" + type, null)));
        }
        return types;
    }

    static void read(Properties settings, Set<String> types) {
        var output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(types.stream().map(type -> new TopicPartition("rust-" + type, 0)).toList());
            consumer.seekToBeginning(consumer.assignment());
            while (!types.isEmpty()) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    var type = record.topic().substring("rust-".length());
                    if (record.value() == null) {
                        types.remove(type);
                    } else {
                        output.println(type + "\t" + format(type).text(record.value()));
                    }
                }
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        var settings = Lines.settings(arguments[0]);
        read(settings, write(settings));
    }
}
