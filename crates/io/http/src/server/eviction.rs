//! Chooses the connection that a full listener closes to make room for a new one.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use tokio::time::Instant;

use super::progress::Activity;

/// One of this number of connections is reserved for clients that have not sent their request yet. If handlers could
/// take all but one, each new connection would close the one before it.
const RESERVED_SHARE: usize = 4;
/// Maximum time for which a client keeps a reserved connection at the cost of a handler.
const RESERVED_TIME: Duration = Duration::from_secs(1);

/// An open connection.
pub struct Candidate {
    pub client: IpAddr,
    pub activity: Activity,
    /// When its present phase has begun.
    pub since: Instant,
}

/// Connections in the order in which they are closed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Idle,
    WaitingForClient,
    Handling,
    Reserved,
    Streaming,
}

/// Returns the index of the connection to close, or `None` if there are no connections.
pub fn choose(open: &[Candidate], now: Instant) -> Option<usize> {
    let waiting = open.iter().filter(|connection| connection.activity == Activity::WaitingForClient);
    let has_few_waiting = waiting.count() < open.len() / RESERVED_SHARE;
    let rank = |connection: &Candidate| match connection.activity {
        Activity::Idle => Rank::Idle,
        Activity::WaitingForClient if has_few_waiting && now - connection.since < RESERVED_TIME => {
            Rank::Reserved
        }
        Activity::WaitingForClient => Rank::WaitingForClient,
        Activity::Handling => Rank::Handling,
        Activity::Streaming => Rank::Streaming,
    };
    let lowest = open.iter().map(rank).min()?;
    let candidates = || open.iter().enumerate().filter(|(_, connection)| rank(connection) == lowest);
    let mut counts: BTreeMap<IpAddr, usize> = BTreeMap::new();
    for (_, connection) in candidates() {
        *counts.entry(connection.client).or_default() += 1;
    }
    // Within this rank, the client with the most connections loses one, so that a flood displaces itself.
    let (index, _) =
        candidates().min_by_key(|(_, connection)| (Reverse(counts[&connection.client]), connection.since))?;
    Some(index)
}

#[cfg(test)]
mod tests {
    use super::Activity::{Handling, Idle, Streaming, WaitingForClient};
    use super::*;

    /// Connections of one client, from the oldest to the newest.
    fn connections(groups: &[(usize, Activity)]) -> Vec<Candidate> {
        let start = Instant::now();
        let activities = groups.iter().flat_map(|&(count, activity)| vec![activity; count]);
        let candidate = |(millis, activity)| Candidate {
            client: [127, 0, 0, 1].into(),
            activity,
            since: start + Duration::from_millis(millis),
        };
        (0..).zip(activities).map(candidate).collect()
    }

    #[test]
    fn the_oldest_connection_with_the_least_to_lose_is_closed() {
        let open = connections(&[(2, Streaming), (2, Handling), (2, WaitingForClient), (2, Idle)]);
        let chosen = [8, 6, 4, 2, 0].map(|length| choose(&open[..length], open[7].since));
        assert_eq!(chosen, [Some(6), Some(4), Some(2), Some(0), None]);
    }

    #[test]
    fn handlers_cannot_take_the_connections_that_are_reserved_for_new_clients() {
        let open = connections(&[(24, Handling), (8, WaitingForClient)]);
        assert_eq!(choose(&open, open[31].since), Some(24));
        let open = connections(&[(25, Handling), (7, WaitingForClient)]);
        assert_eq!(choose(&open, open[31].since), Some(0));
        assert_eq!(choose(&open, open[25].since + RESERVED_TIME), Some(25), "this client has stalled");
    }

    #[test]
    fn the_client_with_the_most_connections_loses_one() {
        let mut open = connections(&[(3, WaitingForClient)]);
        open[0].client = [127, 0, 0, 2].into();
        assert_eq!(choose(&open, open[2].since), Some(1));
    }
}
