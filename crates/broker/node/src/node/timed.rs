//! The parts of the node that have something to do at a certain time.
//!
//! [`Node::next_deadline`] is called after every request, so it reads only atomics. Where a part's next time is behind a
//! lock, [`Node::note_next_chore`] stores it after each change; all these parts advance together.

use std::sync::atomic::Ordering;

use klamm_base::{Mono, Now};
use klamm_node_host::waiting::gather::Wakes;

use super::Node;

/// A part with its next time, and what it does then: nothing if that is later than `now`.
struct Timed {
    next_due: fn(&Node) -> Mono,
    advance: fn(&Node, Now),
}

/// Their next time is an atomic read.
const PARTS: [Timed; 11] = [
    Timed {
        next_due: |node| node.broker.coordinators.transactions.next_due(),
        advance: |node, now| {
            let common = &node.broker.common;
            node.broker.coordinators.transactions.advance(&common.settings(), &common.image, now);
        },
    },
    Timed {
        next_due: |node| node.broker.queues.shares.next_due(),
        advance: |node, now| node.broker.queues.shares.advance(now.mono),
    },
    Timed {
        next_due: |node| node.broker.coordinators.shares.next_due(),
        advance: |node, now| {
            node.broker.coordinators.shares.advance(&node.broker.coordinators.share_context(now))
        },
    },
    Timed { next_due: |node| earliest_timer(node), advance: |node, now| node.end_waits(now) },
    Timed {
        next_due: |node| node.broker.coordinators.groups.next_due(),
        advance: |node, now| {
            let groups = &node.broker.coordinators.groups;
            groups.advance(&node.broker.common.settings(), now);
        },
    },
    Timed {
        next_due: |node| node.broker.replicas.fetchers.next_due(),
        advance: |node, now| node.broker.replicas.fetch_turn(now),
    },
    Timed {
        next_due: |node| node.broker.replicas.isr_changes.next_due(),
        advance: |node, now| node.broker.replicas.isr_turn(now),
    },
    Timed { next_due: |node| node.assignments.next_due(), advance: |node, now| node.assignments_turn(now) },
    Timed {
        next_due: |node| node.controller_registration.next_due(),
        advance: |node, now| node.controller_registration_turn(now),
    },
    Timed {
        next_due: |node| node.broker.common.controller_channel.next_due(),
        advance: |node, now| node.deliver_own_responses(now),
    },
    Timed {
        next_due: |node| node.broker.metadata.controller.watch.next_due(),
        advance: |node, now| {
            node.broker.metadata.controller.watch.advance(&node.broker.common.host.peers, now.mono)
        },
    },
];

/// Their next time is behind a lock.
const CHORES: [Timed; 9] = [
    Timed {
        next_due: |node| node.broker.common.host.events.next_due(),
        advance: |node, now| node.broker.common.host.events.advance(now.mono),
    },
    Timed {
        next_due: |node| node.lifecycle.lock().next_deadline(),
        advance: |node, now| node.advance_lifecycle(now),
    },
    Timed {
        next_due: |node| match node.broker.metadata.raft.copies() {
            true => node.broker.metadata.fetcher.lock().next_deadline(),
            false => Mono::NEVER,
        },
        advance: |node, now| node.metadata_fetch_turn(now),
    },
    Timed {
        next_due: |node| match node.broker.metadata.raft.waits_for_space() {
            true => Mono::NEVER,
            false => node.broker.metadata.controller.next_deadline(),
        },
        advance: advance_controller,
    },
    Timed { next_due: |node| node.disk_watch.lock().next_due(), advance: watch_disks },
    Timed {
        // A broker without a controller keeps asking for one, and this runs with each attempt.
        next_due: |_| Mono::NEVER,
        advance: |node, now| {
            node.broker
                .replicas
                .check_isolation(!node.broker.common.controller_channel.is_outdated(now.mono), now.mono)
        },
    },
    Timed {
        next_due: |node| node.broker.metadata.raft.next_deadline(),
        advance: |node, now| node.broker.metadata.raft.advance(now.mono),
    },
    Timed {
        next_due: |node| node.broker.replicas.moves.next_due(),
        advance: |node, now| node.broker.replicas.moves.advance(now.mono),
    },
    Timed {
        next_due: |node| node.housekeeping.next_due(node.publisher.deletion_queue.next_due()),
        advance: |node, now| {
            let deletion_queue = node.publisher.deletion_queue.next_due();
            node.housekeeping.change(|jobs| jobs.advance(now.mono, deletion_queue));
        },
    },
];

impl Node {
    /// The next point of time at which [`Node::advance`] has something to do. A few atomic reads.
    #[inline]
    pub fn next_deadline(&self) -> Mono {
        let chore = Mono(self.next_chore.load(Ordering::Acquire));
        PARTS.iter().map(|part| (part.next_due)(self)).fold(chore, Mono::min)
    }

    /// Lets time pass: ends long polls, sends heartbeats, starts jobs that are due. Cheap, no disk. Afterwards check
    /// [`Node::write_work`], [`Node::sync_work`] and [`Node::background_work`].
    pub fn advance(&self, now: Now) {
        for part in &PARTS {
            if (part.next_due)(self) <= now.mono {
                (part.advance)(self, now);
            }
        }
        if self.next_chore.load(Ordering::Acquire) <= now.mono.0 {
            if self.must_heartbeat.swap(false, Ordering::AcqRel) {
                self.lifecycle.lock().heartbeat_at_once(now.mono);
            }
            CHORES.iter().for_each(|chore| (chore.advance)(self, now));
            self.note_next_chore();
            self.deliver_own_responses(now);
        }
    }

    pub(super) fn note_next_chore(&self) {
        let next = CHORES.iter().map(|chore| (chore.next_due)(self)).fold(Mono::NEVER, Mono::min);
        self.next_chore.store(next.0, Ordering::SeqCst);
        // Checked last, because the store above may have replaced the 0 of `heartbeat_at_once`.
        if self.must_heartbeat.load(Ordering::SeqCst) {
            self.next_chore.store(0, Ordering::SeqCst);
        }
    }

    fn end_waits(&self, now: Now) {
        let mut wakes = Wakes::default();
        self.broker.common.host.timers.advance(now.mono, &mut wakes);
        wakes.wake_all();
    }

    fn advance_lifecycle(&self, now: Now) {
        self.refresh_registration(now);
        if self.lifecycle.lock().next_deadline() <= now.mono {
            self.lifecycle_turn(now);
            if self.must_repeat.swap(false, Ordering::AcqRel) {
                self.repeat_is_due.store(true, Ordering::Release);
            }
        }
    }
}

#[inline]
fn earliest_timer(node: &Node) -> Mono {
    node.broker.common.host.timers.earliest().unwrap_or(Mono::NEVER)
}

fn watch_disks(node: &Node, now: Now) {
    let mut wakes = Wakes::default();
    let reports = node.disk_watch.lock().advance(&node.broker, now.mono, &mut wakes);
    node.assignments.report(&reports);
    // Without retention, nothing frees the space of old segments, not even DeleteRecords.
    if node.broker.replicas.directories.iter().any(|it| !it.is_offline() && it.space.is_full()) {
        node.housekeeping.change(|jobs| jobs.resume_retention());
    }
    wakes.wake_all();
}

/// The only voter measures its disk before it writes the records of its timers. If that hangs, so does its metadata log.
fn advance_controller(node: &Node, now: Now) {
    let controller = &node.broker.metadata.controller;
    let raft = &node.broker.metadata.raft;
    if controller.next_deadline() <= now.mono && raft.other_voters().is_empty() {
        raft.directory().measure();
    }
    if !raft.waits_for_space() {
        controller.advance(now);
    }
}
