//! The facts about a cluster on which balancing depends.

use std::sync::Arc;

use klamm_base::TopicPartition;

/// Brokers and topics at one moment.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// Sorted by id. Every broker with a replica is among them.
    pub brokers: Vec<Broker>,
    /// Sorted by name.
    pub topics: Vec<Topic>,
}

#[derive(Clone, Debug, Default)]
pub struct Broker {
    pub id: i32,
    pub rack: Option<String>,
    pub state: BrokerState,
    /// All its log directories are cordoned. Kafka refuses every list of replicas that names it.
    pub is_cordoned: bool,
    /// The log directories that are online and not cordoned; empty if they are unknown.
    pub disks: Vec<Disk>,
    /// Its values of the [`RATES`](crate::RATES), or else those of the cluster.
    pub rates: [Option<String>; 2],
    /// Number of replicas that it has to move between its log directories.
    pub directory_moves: usize,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BrokerState {
    #[default]
    Active,
    /// In a controlled shutdown.
    Stopping,
    Fenced,
    /// It has been removed from the cluster, and partitions still name it.
    Unregistered,
}

/// The file system of a log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Disk {
    pub total_bytes: i64,
    pub usable_bytes: i64,
}

#[derive(Clone, Debug, Default)]
pub struct Topic {
    pub name: Arc<str>,
    pub min_isr: usize,
    /// Its values of the [`THROTTLED_REPLICAS`](crate::THROTTLED_REPLICAS); empty if they are not set.
    pub throttled: [String; 2],
    /// The position is the number of the partition.
    pub partitions: Vec<Partition>,
}

#[derive(Clone, Debug, Default)]
pub struct Partition {
    /// During a reassignment, also those that are added and removed.
    pub replicas: Vec<i32>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
    pub isr: Vec<i32>,
    pub leader: Option<i32>,
    /// Size of the largest replica.
    pub bytes: Option<i64>,
    /// Sum of the sizes of the replicas that are added.
    pub copied_bytes: i64,
}

/// Maximum of a size. Sums of sizes that brokers report cannot overflow.
const BYTES_MAX: i64 = 1 << 53;

impl Cluster {
    pub fn new(mut brokers: Vec<Broker>, mut topics: Vec<Topic>) -> Cluster {
        brokers.sort_by_key(|broker| broker.id);
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        for &id in topics.iter().flat_map(|topic| &topic.partitions).flat_map(|it| &it.replicas) {
            if let Err(place) = brokers.binary_search_by_key(&id, |broker| broker.id) {
                let state = BrokerState::Unregistered;
                brokers.insert(place, Broker { id, state, is_cordoned: true, ..Broker::default() });
            }
        }
        Cluster { brokers, topics }
    }

    pub fn broker(&self, id: i32) -> Option<&Broker> {
        self.place_of(id).map(|place| &self.brokers[place])
    }

    pub(crate) fn place_of(&self, id: i32) -> Option<usize> {
        self.brokers.binary_search_by_key(&id, |broker| broker.id).ok()
    }

    pub fn topic(&self, name: &str) -> Option<&Topic> {
        let place = self.topics.binary_search_by(|topic| (*topic.name).cmp(name)).ok()?;
        Some(&self.topics[place])
    }

    pub fn partition(&self, id: &TopicPartition) -> Option<&Partition> {
        self.topic(&id.topic)?.partitions.get(usize::try_from(id.partition).ok()?)
    }

    pub fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.topics.iter().flat_map(|topic| &topic.partitions)
    }

    /// Number of partitions that name this broker.
    pub fn replicas_on(&self, id: i32) -> usize {
        self.partitions().filter(|partition| partition.replicas.contains(&id)).count()
    }

    /// For each broker whose disks are known, the sum of their free space and of its replicas.
    pub(crate) fn capacities(&self) -> Vec<(i32, i64)> {
        let mut bytes = Vec::from_iter(self.arriving().into_iter().map(|arriving| -arriving));
        for partition in self.partitions() {
            let places = partition.replicas.iter().filter_map(|id| self.place_of(*id));
            places.for_each(|place| bytes[place] += partition.bytes.unwrap_or(0));
        }
        let capacity = |(broker, bytes): (&Broker, i64)| Some((broker.id, broker.usable_bytes()? + bytes));
        self.brokers.iter().zip(bytes).filter_map(capacity).collect()
    }

    /// For each of [`Cluster::brokers`], the bytes that reassignments still have to copy to it.
    pub(crate) fn arriving(&self) -> Vec<i64> {
        let mut bytes = vec![0; self.brokers.len()];
        for partition in self.partitions() {
            // With several new replicas, it is unknown which of them has the copied bytes.
            let copied = if partition.adding.len() == 1 { partition.copied_bytes } else { 0 };
            for place in partition.adding.iter().filter_map(|id| self.place_of(*id)) {
                bytes[place] += (partition.bytes.unwrap_or(0) - copied).max(0);
            }
        }
        bytes
    }
}

impl Broker {
    pub fn is_active(&self) -> bool {
        self.state == BrokerState::Active
    }

    pub(crate) fn usable_bytes(&self) -> Option<i64> {
        self.disks.iter().map(|disk| disk.usable_bytes).reduce(|sum, bytes| sum + bytes)
    }

    /// Whether the broker can take a replica of this size besides `arriving` bytes. The broker chooses the directory, so
    /// the fullest one decides.
    pub(crate) fn has_room(&self, bytes: i64, arriving: i64, max_percent: i64) -> bool {
        let least = self.disks.iter().map(|disk| disk.room(max_percent)).min();
        least.is_none_or(|room| bytes + arriving / self.disks.len() as i64 <= room)
    }
}

impl Disk {
    /// `None` if the file system does not tell its size.
    pub fn new(total_bytes: i64, usable_bytes: i64) -> Option<Disk> {
        let total_bytes = total_bytes.min(BYTES_MAX);
        let usable_bytes = usable_bytes.min(BYTES_MAX);
        (total_bytes > 0 && usable_bytes >= 0).then_some(Disk { total_bytes, usable_bytes })
    }

    /// Bytes until the file system is `max_percent` full; negative if it is fuller.
    pub fn room(&self, max_percent: i64) -> i64 {
        self.usable_bytes - self.total_bytes * (100 - max_percent) / 100
    }
}

impl Partition {
    pub fn is_moving(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    /// The replicas after the reassignment, if there is one.
    pub fn target(&self) -> impl Iterator<Item = i32> {
        self.replicas.iter().copied().filter(|id| !self.removing.contains(id))
    }

    /// The replicas before the reassignment, if there is one. A cancellation returns to them.
    pub fn origin(&self) -> impl Iterator<Item = i32> {
        self.replicas.iter().copied().filter(|id| !self.adding.contains(id))
    }

    /// Replaces a move of balancing by a user's reassignment to `asked`, as if the move had not begun. Kafka would count the
    /// replicas that the move adds among the former ones, and a cancellation by the user would keep them.
    ///
    /// Returns false, and changes nothing, if `asked` lacks a new replica that is in sync, and has one that is not. The
    /// partition may need the former until the reassignment ends, and a cancellation would keep it for good.
    #[must_use]
    pub fn redirect(&mut self, asked: &[i32]) -> bool {
        let drops_new_replica = self.adding.iter().any(|id| self.isr.contains(id) && !asked.contains(id));
        let ends_at_once = asked.iter().all(|id| self.isr.contains(id));
        if drops_new_replica && !ends_at_once {
            return false;
        }
        let origin = Vec::from_iter(self.origin());
        let is_kept = |id: &i32| origin.contains(id) || self.isr.contains(id);
        self.removing =
            self.replicas.iter().copied().filter(|id| !asked.contains(id) && is_kept(id)).collect();
        self.adding = asked.iter().copied().filter(|id| !origin.contains(id)).collect();
        self.removing.sort();
        self.adding.sort();
        self.replicas = [asked, &self.removing].concat();
        true
    }

    /// Whether both have the same replicas, the same reassignment and the same ISR.
    pub(crate) fn has_same_replicas(&self, other: &Partition) -> bool {
        let has_same_isr =
            self.isr.len() == other.isr.len() && self.isr.iter().all(|id| other.isr.contains(id));
        let has_same_move = self.adding == other.adding && self.removing == other.removing;
        self.replicas == other.replicas && has_same_move && has_same_isr
    }

    /// Takes note of the size of the replica on a broker.
    pub fn add_size(&mut self, broker: i32, bytes: i64) {
        // The limit is 8 TiB, so that the sum for a million replicas fits.
        let bytes = bytes.clamp(0, BYTES_MAX >> 10);
        match self.adding.contains(&broker) {
            true => self.copied_bytes += bytes,
            false if self.replicas.contains(&broker) => self.bytes = self.bytes.max(Some(bytes)),
            false => {}
        }
    }
}

impl Topic {
    pub(crate) fn id_of(&self, partition: usize) -> TopicPartition {
        TopicPartition::new(self.name.clone(), partition as i32)
    }

    /// The size that is assumed for a partition whose size is unknown.
    pub(crate) fn mean_bytes(&self) -> i64 {
        let known = self.partitions.iter().filter_map(|partition| partition.bytes);
        let (count, sum) = known.fold((0, 0), |(count, sum), bytes| (count + 1, sum + bytes));
        sum / count.max(1)
    }
}
