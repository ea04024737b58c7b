// Topologies without stores.

import org.apache.kafka.streams.kstream.Repartitioned;

final class Stateless {
    static void register(Family family) {
        family.add("repartition", builder -> builder.<String, String>stream("in")
            .selectKey((key, value) -> value)
            .repartition(Repartitioned.as("by-value"))
            .to("out"));
    }
}
