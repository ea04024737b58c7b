// Topologies with windows and sessions.

final class Windows {
    static void register(Family family) {
    }
}
