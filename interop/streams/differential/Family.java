// The topologies that are recorded in one file.

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.state.DslStoreSuppliers;

final class Family {
    final List<Case> cases = new ArrayList<>();

    /** The default serdes are those of strings. Each external topic that the topology reads gets records. */
    Case add(String name, Consumer<StreamsBuilder> topology) {
        return addWithStores(name, (builder, stores) -> topology.accept(builder));
    }

    /** For a topology that creates stores itself. The suppliers are those of the scenario: in memory or RocksDB. */
    Case addWithStores(String name, BiConsumer<StreamsBuilder, DslStoreSuppliers> topology) {
        Case added = new Case(name, topology);
        cases.add(added);
        return added;
    }
}
