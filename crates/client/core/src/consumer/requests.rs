//! Decides which requests of a consumer are due, and starts them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::TopicPartition;
use tokio::time::Instant;

use super::fetch::{self, Fetch};
use super::leader::{self, Asked, AskedPartitions, Kind};
use super::position::{Leader, Need, Position};
use super::session::Wanted;
use super::validate::{self, Epochs};
use super::{Consumer, Event, Interest, offsets};
use crate::Topic;
use crate::cluster::SILENT_AFTER;
use crate::runtime::BoxFuture;

/// The partitions of one request.
type Needs = Vec<(TopicPartition, Asked, Need)>;

impl Consumer {
    /// Sends every request that is due and not in flight. Returns when the next one is due without a response.
    pub(super) fn send_requests(&mut self) -> Option<Instant> {
        let now = Instant::now();
        let silent_at = self.look_for_lost_nodes(now);
        self.look_for_lost_topics();
        if self.refresh.due(now).is_some_and(|due| due <= now) {
            self.ask_metadata();
        }
        let (requests, resumes_at) = self.needs(now);
        for ((kind, node), partitions) in requests {
            self.in_flight.insert((kind, node), now);
            let asked = partitions.iter().map(|(partition, asked, _)| (partition.clone(), *asked)).collect();
            match kind {
                Kind::Find => self.find(node, asked, partitions),
                Kind::Validate => self.validate(node, asked, partitions),
                Kind::Fetch => self.fetch(node, asked, partitions),
            }
        }
        [resumes_at, self.refresh.due(now), silent_at].into_iter().flatten().min()
    }

    /// The requests that can be sent, by kind and node, and when the next pause after a refusal ends.
    fn needs(&mut self, now: Instant) -> (BTreeMap<(Kind, i32), Needs>, Option<Instant>) {
        let reset = self.reset();
        let mut resumes_at = None;
        let mut outdated = Vec::new();
        let mut requests = BTreeMap::<_, Needs>::new();
        let mut topic = None::<Arc<Topic>>;
        // A node gets the next Fetch request when polls have returned all records of its last response.
        let buffered = self.buffer.partitions();
        let busy_nodes = self.buffer.nodes();
        for (partition, position) in &mut self.positions {
            if topic.as_ref().is_none_or(|topic| *topic.name != *partition.topic) {
                topic = self.cluster.known_topic(&partition.topic);
            }
            let Some(leader) = topic.as_deref().and_then(|topic| leader_of(topic, partition.partition))
            else {
                self.refresh.request();
                continue;
            };
            if buffered.contains(partition) {
                continue;
            }
            let is_valid = position.observe(leader, reset);
            let Some((leader, node, need)) = position.need(now) else {
                resumes_at = resumes_at.into_iter().chain(position.resumes_at(now)).min();
                continue;
            };
            let kind = match need {
                _ if !is_valid => {
                    outdated.push((partition.clone(), leader));
                    continue;
                }
                Need::Find(_) => Kind::Find,
                Need::Validate { .. } => Kind::Validate,
                // A fault is returned after the records that have arrived, so no more may follow before it.
                Need::Fetch { .. } if self.fault.is_some() => continue,
                Need::Fetch { .. }
                    if busy_nodes.contains(&node) || self.buffer.paused.contains(partition) =>
                {
                    continue;
                }
                Need::Fetch { .. } if self.held.contains(partition) => continue,
                Need::Fetch { .. } => Kind::Fetch,
            };
            if !self.in_flight.contains_key(&(kind, node)) {
                let asked = Asked { leader, version: position.version() };
                requests.entry((kind, node)).or_default().push((partition.clone(), asked, need));
            }
        }
        outdated.into_iter().for_each(|(partition, leader)| self.refuse_new_topic(partition, leader));
        (requests, resumes_at)
    }

    /// Asks for metadata while a topic is missing. A response to another request for metadata, from a broker that is
    /// behind, may have removed a topic that was known.
    fn look_for_lost_topics(&mut self) {
        if let Interest::Named(names) = &self.interest
            && names.iter().any(|name| self.cluster.known_topic(name).is_none())
        {
            self.refresh.request();
        }
    }

    /// Asks for metadata when a node could not be reached or has been silent: its partitions may have other leaders by
    /// now. Returns when the next node counts as silent.
    fn look_for_lost_nodes(&mut self, now: Instant) -> Option<Instant> {
        let failures = self.cluster.connect_failures();
        if std::mem::replace(&mut self.connect_failures, failures) != failures {
            self.refresh.request();
        }
        let silent_after = self.options.fetch_max_wait + SILENT_AFTER;
        let silent_at = self.in_flight.values().min().map(|sent| *sent + silent_after)?;
        if silent_at <= now {
            self.refresh.request();
            return None;
        }
        Some(silent_at)
    }

    fn spawn(&mut self, request: impl Future<Output = Event> + Send + 'static) {
        self.requests.spawn(Box::pin(request) as BoxFuture<'static, Event>);
    }

    fn ask_metadata(&mut self) {
        self.refresh.started(Instant::now());
        let mut names: BTreeSet<String> =
            self.positions.keys().map(|partition| partition.topic.to_string()).collect();
        let is_all = match &self.interest {
            Interest::Assigned => false,
            Interest::Named(named) => {
                names.extend(named.iter().cloned());
                false
            }
            Interest::All => true,
        };
        let cluster = self.cluster.clone();
        let create = self.options.create_topics;
        self.spawn(async move {
            Event::Metadata(match is_all {
                true => cluster.all_topics().await,
                false => cluster.ask_topics(&Vec::from_iter(names), create).await,
            })
        });
    }

    fn find(&mut self, node: i32, asked: AskedPartitions, partitions: Needs) {
        let wanted = partitions.into_iter().filter_map(|(partition, _, need)| match need {
            Need::Find(spec) => Some((partition, spec)),
            _ => None,
        });
        let wanted = wanted.collect();
        let cluster = self.cluster.clone();
        let isolation_level = self.options.isolation_level;
        let timeout_ms = offsets::timeout_ms(&cluster);
        let call = move |connection| offsets::find(connection, wanted, isolation_level, timeout_ms);
        self.spawn(async move { Event::Found(leader::ask(cluster, node, asked, call).await) });
    }

    fn validate(&mut self, node: i32, asked: AskedPartitions, partitions: Needs) {
        let epochs = partitions.into_iter().filter_map(|(partition, asked, need)| match need {
            Need::Validate { leader_epoch } => {
                Some((partition, Epochs { current: asked.leader.epoch, last: leader_epoch }))
            }
            _ => None,
        });
        let epochs = epochs.collect();
        let cluster = self.cluster.clone();
        let call = move |connection| validate::epoch_ends(connection, epochs);
        self.spawn(async move { Event::Validated(leader::ask(cluster, node, asked, call).await) });
    }

    fn fetch(&mut self, node: i32, asked: AskedPartitions, mut partitions: Needs) {
        partitions.sort_by_cached_key(|(partition, ..)| {
            self.positions.get(partition).map_or(0, Position::last_read)
        });
        let wanted =
            partitions.into_iter().filter_map(|(partition, Asked { leader, .. }, need)| match need {
                Need::Fetch { offset } => Some((
                    partition,
                    Wanted { topic_id: leader.topic_id, leader_epoch: leader.epoch, offset },
                )),
                _ => None,
            });
        let cluster = self.cluster.clone();
        let request_timeout = cluster.options().connection.request_timeout;
        let fetch = Fetch { options: self.options.clone(), request_timeout, partitions: wanted.collect() };
        let mut session = self.sessions.remove(&node).unwrap_or_default();
        let is_new = |partition| self.positions.get(partition).is_some_and(|it| it.progress.ends.is_none());
        session.learn_ends_of(asked.keys().filter(|partition| is_new(*partition)));
        self.buffer.release(node);
        self.spawn(async move {
            let answered =
                leader::ask(cluster, node, asked, |connection| fetch.run(connection, &mut session)).await;
            Event::Fetched(answered, session)
        });
    }

    /// Ends the fetch sessions, of which a broker has a limited number. Without this, it evicts them after two minutes.
    pub(crate) async fn end_sessions(mut self) {
        while let Some(ended) = self.requests.join_next().await {
            self.take_event(ended);
        }
        for (node, session) in std::mem::take(&mut self.sessions) {
            if let (Some(plan), Some(connection)) = (session.ending(), self.cluster.open_node(node)) {
                // A session that is already gone needs no end.
                let _ = connection.call(&fetch::request(&self.options, plan)).await;
            }
        }
    }
}

fn leader_of(topic: &Topic, index: i32) -> Option<Leader> {
    let partition = topic.partition(index)?;
    Some(Leader { topic_id: topic.id, node: partition.leader?, epoch: partition.leader_epoch })
}
