// Topologies with tables and their joins.

final class Tables {
    static void register(Family family) {
    }
}
