// The subtopologies, topics and stores of a topology: what a group and a handover depend on.

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.TopologyDescription;
import org.apache.kafka.streams.processor.internals.InternalTopologyBuilder;

final class Shape {
    final Set<String> lines = new TreeSet<>();
    /** The topics that the topology reads and does not write. */
    final Set<String> inputs = new TreeSet<>();

    Shape(Topology topology, StreamsConfig config) {
        var builder = (InternalTopologyBuilder) hidden(Topology.class, topology, "internalTopologyBuilder");
        builder.rewriteTopology(config);
        builder.buildTopology();
        addTopics(builder);
        addStores(topology.describe());
        addCopartitioned(builder);
    }

    private static Object hidden(Class<?> type, Object object, String name) {
        try {
            Field field = type.getDeclaredField(name);
            field.setAccessible(true);
            return field.get(object);
        } catch (ReflectiveOperationException failure) {
            throw new IllegalStateException(failure);
        }
    }

    private void addTopics(InternalTopologyBuilder builder) {
        var all = builder.subtopologyToTopicsInfo();
        all.forEach((subtopology, topics) -> {
            int number = (Integer) hidden(subtopology.getClass(), subtopology, "nodeGroupId");
            inputs.addAll(topics.sourceTopics);
            topics.sourceTopics.forEach(topic -> lines.add(number + " reads " + topic));
            topics.sinkTopics.forEach(topic -> lines.add(number + " writes " + topic));
            topics.repartitionSourceTopics.forEach((topic, config) ->
                config.numberOfPartitions().ifPresent(count -> lines.add(number + " partitions " + topic + " " + count)));
            topics.stateChangelogTopics.forEach((topic, config) -> {
                Map<String, String> settings = config.properties(Map.of(), 0);
                String retention = settings.containsKey("retention.ms") ? " " + settings.get("retention.ms") : "";
                lines.add(number + " changelog " + topic + " " + settings.get("cleanup.policy") + retention);
            });
        });
        all.values().forEach(topics -> inputs.removeAll(topics.sinkTopics));
    }

    private void addStores(TopologyDescription description) {
        for (var subtopology : description.subtopologies()) {
            for (var node : subtopology.nodes()) {
                if (node instanceof TopologyDescription.Processor processor) {
                    processor.stores().forEach(store -> lines.add(subtopology.id() + " store " + store));
                }
            }
        }
        for (var global : description.globalStores()) {
            inputs.addAll(global.source().topicSet());
            global.source().topicSet().forEach(topic -> lines.add(global.id() + " global " + topic));
            global.processor().stores().forEach(store -> lines.add(global.id() + " store " + store));
        }
    }

    /** Groups that overlap are one condition, and a single topic is none. */
    private void addCopartitioned(InternalTopologyBuilder builder) {
        List<Set<String>> groups = new ArrayList<>();
        for (Set<String> group : builder.copartitionGroups()) {
            Set<String> merged = new TreeSet<>(group);
            groups.stream().filter(other -> !Collections.disjoint(other, group)).forEach(merged::addAll);
            groups.removeIf(merged::containsAll);
            groups.add(merged);
        }
        groups.stream().filter(group -> group.size() > 1).forEach(group -> lines.add("copartitioned " + String.join(" ", group)));
    }
}
