// Topologies whose records fail, each with a stop, with skipping, and with dead letters.

import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.DefaultProductionExceptionHandler;
import org.apache.kafka.streams.errors.ErrorHandlerContext;
import org.apache.kafka.streams.errors.LogAndContinueExceptionHandler;
import org.apache.kafka.streams.errors.LogAndContinueProcessingExceptionHandler;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Record;

final class BadRecords {
    /** Kafka has no handler that continues after a failed serializer. */
    public static final class Continuing extends DefaultProductionExceptionHandler {
        @Override
        @SuppressWarnings("rawtypes")
        public Response handleSerializationError(ErrorHandlerContext context, ProducerRecord record, Exception failure, SerializationExceptionOrigin origin) {
            return Response.resume(super.handleSerializationError(context, record, failure, origin).deadLetterQueueRecords());
        }
    }

    private static final Map<String, Object> CONTINUING = Map.of(
        "deserialization.exception.handler", LogAndContinueExceptionHandler.class,
        "processing.exception.handler", LogAndContinueProcessingExceptionHandler.class,
        "production.exception.handler", Continuing.class);

    private static final Serde<String> CHECKED = Serdes.serdeFrom(
        (topic, text) -> Serdes.String().serializer().serialize(topic, checked(text)),
        (topic, bytes) -> checked(Serdes.String().deserializer().deserialize(topic, bytes)));

    static void register(Family family) {
        add(family, "read", builder -> builder.stream("in", Consumed.with(Serdes.String(), CHECKED)).to("out", Produced.valueSerde(Serdes.String())));
        add(family, "read-table", builder -> builder.table("in", Consumed.with(Serdes.String(), CHECKED), Materialized.as("latest")).toStream().to("out"));
        add(family, "map", builder -> {
            KStream<String, String> all = Stateless.stream(builder, "in");
            all.mapValues(BadRecords::checked).to("out");
            all.to("copy");
        });
        add(family, "write", builder -> {
            KStream<String, String> all = Stateless.stream(builder, "in");
            all.to("out", Produced.valueSerde(CHECKED));
            all.to("copy");
        });
        add(family, "after-repartition", builder -> Stateless.stream(builder, "in").selectKey((key, value) -> Stateless.keyOf(value))
            .repartition(Repartitioned.as("moved")).mapValues(BadRecords::checked).to("out"));
        add(family, "after-store", builder -> Stateless.stream(builder, "in").groupByKey()
            .reduce((old, value) -> value, Materialized.as("latest")).toStream().mapValues(BadRecords::checked).to("out"));
        add(family, "timer", builder -> Stateless.stream(builder, "in").process(Processors.processor(
            context -> context.schedule(Duration.ofMillis(10), PunctuationType.STREAM_TIME, time -> {
                context.forward(new Record<>("tick", "before", time));
                checked("" + time);
            }),
            (context, record) -> {
                context.forward(record);
                checked(record.value());
            })).to("out"));
        // These have values of type String in Rust, for which null is a bad record.
        family.cases.stream().filter(it -> it.name.matches("(read|write)-[a-z]{4}")).forEach(it -> it.nulls(10, 0));
        // A table of Rust drops a record with a null key without decoding its value.
        family.cases.stream().filter(it -> it.name.startsWith("read-table")).forEach(it -> it.nulls(0, 15));
        // Java always skips a negative time from an extractor.
        family.add("negative-time", builder -> builder.stream("in", Consumed.with((record, time) -> Stateless.TIME.extract(record, time) - 14)).to("out"));
    }

    private static void add(Family family, String name, Consumer<StreamsBuilder> topology) {
        family.add(name + "-stop", topology).steps(10);
        family.add(name + "-skip", topology).steps(10).settings.putAll(CONTINUING);
        family.add(name + "-dead", topology).steps(10).setting("errors.dead.letter.queue.topic.name", "dead").settings.putAll(CONTINUING);
    }

    private static String checked(String value) {
        if (Stateless.number(value) % 5 == 4) {
            throw new IllegalArgumentException("refused");
        }
        return value;
    }
}
