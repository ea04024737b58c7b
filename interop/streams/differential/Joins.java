// Topologies with joins of streams.

final class Joins {
    static void register(Family family) {
    }
}
