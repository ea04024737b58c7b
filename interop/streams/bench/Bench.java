import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Reducer;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.StreamJoined;
import org.apache.kafka.streams.kstream.TableJoined;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.WindowedSerdes;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.RocksDBConfigSetter;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.Cache;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.WriteBufferManager;

/** The Java side of the benchmark. It has the topologies of src/cases.rs, and the commands of src/main.rs. */
public class Bench {
    public record Person(long id, String name, String email_address, String credit_card, String city, String state,
                         long date_time, String extra) {}
    public record Auction(long id, String item_name, String description, long initial_bid, long reserve, long date_time,
                          long expires, long seller, long category, String extra) {}
    public record Bid(long auction, long bidder, long price, String channel, String url, long date_time, String extra) {}
    public record Price(long auction, long price) {}
    public record LocalItem(String name, String city, String state, long auction) {}
    public record HotItem(long auction, long bids) {}
    public record NewSeller(String name, long auction, long reserve) {}

    private static final ObjectMapper MAPPER = new ObjectMapper();
    private static final Serde<Long> NUMBER = Serdes.Long();
    private static final Serde<String> TEXT = Serdes.String();
    private static final Serde<byte[]> BYTES = Serdes.ByteArray();
    private static final Serde<Person> PERSON = json(Person.class);
    private static final Serde<Auction> AUCTION = json(Auction.class);
    private static final Serde<Bid> BID = json(Bid.class);
    private static final Serde<HotItem> HOT_ITEM = json(HotItem.class);
    private static final Duration WINDOW = Duration.ofSeconds(10);
    private static final Duration GRACE = Duration.ofHours(1);

    private final StreamsBuilder builder = new StreamsBuilder();
    private final String output;

    private Bench(String output) {
        this.output = output;
    }

    public static void main(String[] arguments) throws Exception {
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            String[] words = line.split(" ");
            Properties settings = new Properties();
            Arrays.stream(words).skip(2).map(word -> word.split("=", 2)).forEach(pair -> settings.put(pair[0], pair[1]));
            try (KafkaStreams streams = new KafkaStreams(new Bench(words[1]).topology(words[0]), settings)) {
                run(streams);
                System.out.println("running");
                lines.readLine();
            }
            System.out.println("closed");
        }
    }

    private static void run(KafkaStreams streams) throws InterruptedException {
        CountDownLatch running = new CountDownLatch(1);
        streams.setStateListener((state, before) -> {
            if (state == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
            // A member of a streams group also runs before it has tasks.
            if (state == KafkaStreams.State.RUNNING
                && streams.metadataForLocalThreads().stream().anyMatch(thread -> !thread.activeTasks().isEmpty())) {
                running.countDown();
            }
        });
        streams.start();
        running.await();
    }

    private Topology topology(String name) {
        switch (name) {
            case "wordcount" -> wordCount();
            case "q1" -> currencyConversion();
            case "q2" -> selection();
            case "q3" -> localItems();
            case "q5" -> hotItems();
            case "q7" -> highestBid();
            case "q8" -> newSellers();
            case "q11" -> userSessions();
            case "updates" -> updates();
            default -> throw new IllegalArgumentException("there is no topology " + name);
        }
        return builder.build();
    }

    private void wordCount() {
        builder.stream("lines", Consumed.with(BYTES, TEXT))
            .flatMapValues(line -> Arrays.asList(line.toLowerCase(Locale.ROOT).split(" ")))
            .groupBy((key, word) -> word, Grouped.with(TEXT, TEXT))
            .count(Materialized.as("counts"))
            .toStream()
            .to(output, Produced.with(TEXT, NUMBER));
    }

    private void currencyConversion() {
        bids().mapValues(it -> new Bid(it.auction, it.bidder, it.price * 908 / 1000, it.channel, it.url, it.date_time, it.extra))
            .to(output, Produced.with(NUMBER, BID));
    }

    private void selection() {
        bids().filter((auction, bid) -> bid.auction % 123 == 0)
            .mapValues(bid -> new Price(bid.auction, bid.price))
            .to(output, Produced.with(NUMBER, json(Price.class)));
    }

    private void localItems() {
        Set<String> local = Set.of("or", "id", "ca");
        KTable<Long, Person> sellers = persons().filter((id, person) -> local.contains(person.state)).toTable(store("sellers", PERSON));
        auctions().filter((id, auction) -> auction.category == 10)
            .toTable(store("items", AUCTION))
            .join(sellers, (Auction auction) -> auction.seller,
                (auction, person) -> new LocalItem(person.name, person.city, person.state, auction.id), TableJoined.as("local"))
            .toStream()
            .to(output, Produced.with(NUMBER, json(LocalItem.class)));
    }

    private void hotItems() {
        bids().groupByKey()
            .windowedBy(TimeWindows.ofSizeWithNoGrace(WINDOW).advanceBy(Duration.ofSeconds(2)))
            .count(Materialized.as("counts"))
            .toStream()
            .map((window, bids) -> KeyValue.pair(window.window().start(), new HotItem(window.key(), bids)))
            .groupByKey(Grouped.with(NUMBER, HOT_ITEM))
            .reduce((best, item) -> item.bids > best.bids || item.bids == best.bids && item.auction > best.auction ? item : best,
                Materialized.as("hottest"))
            .toStream()
            .to(output, Produced.with(NUMBER, HOT_ITEM));
    }

    private void highestBid() {
        Reducer<Bid> higher = (best, bid) -> bid.price > best.price || bid.price == best.price && bid.auction > best.auction ? bid : best;
        bids().groupByKey()
            .windowedBy(TimeWindows.ofSizeWithNoGrace(WINDOW))
            .reduce(higher, Materialized.as("of-auction"))
            .toStream()
            .groupBy((window, bid) -> window.window().start(), Grouped.with(NUMBER, BID))
            .reduce(higher, Materialized.as("highest"))
            .toStream()
            .to(output, Produced.with(NUMBER, BID));
    }

    private void newSellers() {
        persons().join(auctions().selectKey((id, auction) -> auction.seller),
                (person, auction) -> new NewSeller(person.name, auction.id, auction.reserve),
                JoinWindows.ofTimeDifferenceAndGrace(WINDOW, GRACE),
                StreamJoined.with(NUMBER, PERSON, AUCTION).withName("new").withStoreName("new"))
            .to(output, Produced.with(NUMBER, json(NewSeller.class)));
    }

    private void userSessions() {
        bids().map((auction, bid) -> KeyValue.pair(bid.bidder, bid.auction))
            .groupByKey(Grouped.with(NUMBER, NUMBER))
            .windowedBy(SessionWindows.ofInactivityGapAndGrace(WINDOW, GRACE))
            .count(Materialized.as("sessions"))
            .toStream()
            .to(output, Produced.with(WindowedSerdes.sessionWindowedSerdeFrom(Long.class), NUMBER));
    }

    private void updates() {
        builder.stream("updates", Consumed.with(NUMBER, BYTES))
            .groupByKey()
            .reduce((largest, value) -> Arrays.compareUnsigned(value, largest) > 0 ? value : largest, Materialized.as("largest"))
            .toStream()
            .mapValues(value -> Arrays.copyOfRange(value, value.length - 8, value.length))
            .to(output, Produced.with(NUMBER, BYTES));
    }

    private KStream<Long, Person> persons() {
        return builder.stream("persons", Consumed.with(NUMBER, PERSON));
    }

    private KStream<Long, Auction> auctions() {
        return builder.stream("auctions", Consumed.with(NUMBER, AUCTION));
    }

    private KStream<Long, Bid> bids() {
        return builder.stream("bids", Consumed.with(NUMBER, BID));
    }

    private static <V> Materialized<Long, V, KeyValueStore<Bytes, byte[]>> store(String name, Serde<V> values) {
        return Materialized.<Long, V, KeyValueStore<Bytes, byte[]>>as(name).withKeySerde(NUMBER).withValueSerde(values);
    }

    private static <T> Serde<T> json(Class<T> type) {
        ObjectReader reader = MAPPER.readerFor(type);
        ObjectWriter writer = MAPPER.writerFor(type);
        return Serdes.serdeFrom((topic, value) -> {
            try {
                return value == null ? null : writer.writeValueAsBytes(value);
            } catch (IOException fault) {
                throw new UncheckedIOException(fault);
            }
        }, (topic, bytes) -> {
            try {
                return bytes == null ? null : reader.<T>readValue(bytes);
            } catch (IOException fault) {
                throw new UncheckedIOException(fault);
            }
        });
    }

    /** All stores share the memory that the library gives its database: 3/8 of state.memory.bytes for blocks, 1/4 for memtables. */
    public static class Bounded implements RocksDBConfigSetter {
        private static Cache cache;
        private static WriteBufferManager memtables;

        @Override
        public void setConfig(String store, Options options, Map<String, Object> settings) {
            long budget = Long.parseLong((String) settings.get("state.memory.bytes"));
            synchronized (Bounded.class) {
                if (cache == null) {
                    cache = new LRUCache(budget / 8 * 5, 0, false, 0.5);
                    memtables = new WriteBufferManager(budget / 4, cache);
                }
            }
            BlockBasedTableConfig table = (BlockBasedTableConfig) options.tableFormatConfig();
            table.setBlockCache(cache).setCacheIndexAndFilterBlocks(true).setCacheIndexAndFilterBlocksWithHighPriority(true);
            options.setTableFormatConfig(table).setWriteBufferManager(memtables);
        }

        @Override
        public void close(String store, Options options) {}
    }
}
