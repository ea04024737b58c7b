//! Runs the node's pending disk work; checked after every call into the node.
//!
//! | Thread | Does |
//! |---|---|
//! | a network thread | writes appended records to the page cache, its own and those appended meanwhile; large batches only if it is a bulk thread |
//! | `klamm-writer-N` | syncs of one log directory, and the writes that threads leave; measures its space for the console |
//! | `klamm-append-N` | only with several `log.dirs`: the writes of one of them, instead of network threads and other shared threads, which a hanging disk would stop |
//! | `klamm-reader-N` | reads of one log directory that the page cache cannot serve; up to eight, started when needed |
//! | `klamm-background` | the quorum, new metadata, coordinators being loaded, transaction markers, share partitions |
//! | `klamm-storage` | flushes of rolled segments, checkpoints, retention, removal, moves |
//! | `klamm-cleaner` | chooses logs for compaction, and applies retention to compacted logs; scrubbing |
//! | `klamm-compact` | the compaction of one log, which may take minutes; up to `log.cleaner.threads` at a time |
//! | `klamm-slow-work` | parts of requests that would block a network thread for too long |
//! | `klamm-copy-N` | copy new records from other brokers; each starts with its first fetcher |
//! | `klamm-catch-N` | the same for replicas that are behind, with a lower priority; they also write the old records |
//! | the main thread | timers, all other requests to other nodes; it never writes, so heartbeats wait for no disk |
//!
//! Each of them sleeps until it has something to do.

use std::cell::Cell;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Wake;
use std::thread::{self, JoinHandle, Thread, ThreadId};
use std::time::{Duration, Instant};

use klamm_base::lock::Mutex;
use klamm_log::Writes;
use klamm_node::{Background, Cleaner, Node, PeerResponse, Phase, Recipient, Services, StartFault, Traffic};
use tokio::sync::Notify;

use crate::clock::Clock;
use crate::host::compactions::CompactionThreads;
use crate::host::events;
use crate::host::readers::{Readers, run_part};
use crate::observing::counting::Histogram;
use crate::panics::in_owned_state;
use crate::scheduling::partner::ThreadKind;
use crate::scheduling::priority::lower_priority;

/// Maximum time that a network thread writes appended records, in microseconds: its connections wait meanwhile.
const WRITING_MAX: u64 = 500;

/// The same for bulk threads. Enough for a request with a thousand batches, which costs more on two threads.
const BULK_WRITING_MAX: u64 = 10_000;

/// Pause before old records are written that another thread has kept waiting.
const BUSY_PAUSE: Duration = Duration::from_micros(100);

/// The node with its clock and threads. Shared by all threads.
pub struct Work {
    pub node: Arc<Node>,
    pub clock: Clock,
    threads: OnceLock<Threads>,
    /// The thread that runs the timers.
    main: OnceLock<ThreadId>,
    stopping: AtomicBool,
    /// Next deadline of the timer task, in microseconds.
    armed: AtomicU64,
    nearer_deadline: Notify,
    fault: Notify,
    /// Whether [`Work::served`] was called since the last copy of old records.
    has_served: AtomicBool,
    /// How often one of the threads that copy old records has found `has_served` set.
    served_count: AtomicU64,
    /// Notified when the node may have requests for other nodes.
    requests: Notify,
    /// Notified when the node's [`Phase`] may have changed.
    phase: Notify,
    /// Duration of syncs in microseconds, by log directory.
    pub flushes: Vec<Histogram>,
    /// The errand of each log directory; see [`Work::on_writer`].
    errands: Vec<Mutex<Option<Errand>>>,
    readers: Vec<Arc<Readers>>,
}

type Errand = Box<dyn FnOnce() + Send>;

/// Wakes a thread.
struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// The threads of the table above that are not network threads.
struct Threads {
    writers: Vec<Thread>,
    /// Empty with one log directory for partitions.
    appenders: Vec<Thread>,
    /// One thread for each kind of [`Background`] work.
    background: Vec<Thread>,
    cleaner: Thread,
    slow_work: Thread,
}

impl Work {
    /// Starts the disk threads of an open node. Join the returned ones after [`Work::stop_threads`]. The thread for
    /// slow work is not among them: a batch may take a second, changes no state, and its result is not needed after a
    /// stop.
    pub fn start(node: Arc<Node>, clock: Clock) -> io::Result<(Arc<Work>, Vec<JoinHandle<()>>)> {
        let flushes = (0..node.directories()).map(|_| Histogram::default()).collect();
        let errands = (0..node.directories()).map(|_| Mutex::default()).collect();
        let readers = (0..node.directories()).map(|dir| Readers::new(node.clone(), dir)).collect();
        let work = Arc::new(Work {
            node,
            clock,
            threads: OnceLock::new(),
            main: OnceLock::new(),
            stopping: AtomicBool::new(false),
            armed: AtomicU64::new(0),
            nearer_deadline: Notify::new(),
            fault: Notify::new(),
            has_served: AtomicBool::new(false),
            served_count: AtomicU64::new(0),
            requests: Notify::new(),
            phase: Notify::new(),
            flushes,
            errands,
            readers,
        });
        let mut joins = Vec::new();
        let threads = work.spawn_all(&mut joins)?;
        let background = Unpark(threads.background[Background::Cluster as usize].clone());
        Services(&work.node).set_background_waker(Arc::new(background).into());
        assert!(work.threads.set(threads).is_ok(), "the disk threads are started once");
        Ok((work, joins))
    }

    fn spawn_all(self: &Arc<Work>, joins: &mut Vec<JoinHandle<()>>) -> io::Result<Threads> {
        let mut writers = Vec::new();
        let mut appenders = Vec::new();
        let mut background = Vec::new();
        for dir in 0..self.node.directories() {
            writers.push(self.spawn(&format!("writer-{dir}"), joins, move |work| work.writer_turn(dir))?);
            if self.node.settings().log.dirs.len() > 1 {
                appenders
                    .push(self.spawn(&format!("append-{dir}"), joins, move |work| work.append_turn(dir))?);
            }
        }
        for (name, kind) in ["background", "storage"].into_iter().zip(Background::ALL) {
            background.push(self.spawn(name, joins, move |work| kind.turn(&work.node, work.clock.now()))?);
        }
        let mut compactions = CompactionThreads::default();
        let cleaner = self.spawn("cleaner", joins, move |work| work.cleaner_turn(&mut compactions))?;
        let work = self.clone();
        let slow_work =
            thread::Builder::new().name("klamm-slow-work".to_owned()).spawn(move || work.run_slow_work())?;
        Ok(Threads { writers, appenders, background, cleaner, slow_work: slow_work.thread().clone() })
    }

    /// Lets the disk threads end after their current turn.
    pub fn stop_threads(&self) {
        self.stopping.store(true, Ordering::Release);
        self.node.prepare_stop();
        self.readers.iter().for_each(|readers| readers.stop());
        if let Some(threads) = self.threads.get() {
            [&threads.writers, &threads.appenders, &threads.background]
                .into_iter()
                .flatten()
                .for_each(Thread::unpark);
            threads.cleaner.unpark();
            threads.slow_work.unpark();
        }
    }

    /// Runs a short call to a disk on the writer thread of its log directory, which also waits if that disk hangs.
    /// Replaces an earlier errand that has not begun.
    pub fn on_writer(&self, dir: usize, errand: impl FnOnce() + Send + 'static) {
        *self.errands[dir].lock() = Some(Box::new(errand));
        self.wake(|threads| &threads.writers[dir]);
    }

    /// Called after a request of a client or another node, and after a copy of new records, which counts as bulk.
    pub fn served(&self, kind: ThreadKind) {
        if !self.has_served.load(Ordering::Relaxed) {
            self.has_served.store(true, Ordering::Relaxed);
        }
        self.look_after_writes(if kind == ThreadKind::Bulk { Writes::Urgent } else { Writes::Small });
    }

    /// Runs the pending work of the node or wakes the threads for it. Called after calls into the node.
    pub fn look_after(&self) {
        self.look_after_writes(Writes::Small);
    }

    fn look_after_writes(&self, writes: Writes) {
        in_owned_state(|| self.write_pending(writes));
        events::write(&self.node);
        if self.node.peers().has_waiting() {
            self.requests.notify_one();
        }
        if self.node.next_deadline().0 < self.armed.load(Ordering::SeqCst) {
            self.nearer_deadline.notify_one();
        }
    }

    fn write_pending(&self, writes: Writes) {
        let mut wrote = false;
        for dir in 0..self.node.directories() {
            self.readers[dir].look_after();
            wrote |= self.write_or_wake(dir, writes);
            if self.node.sync_work(dir) {
                self.wake(|threads| &threads.writers[dir]);
            }
        }
        for kind in Background::ALL.into_iter().filter(|kind| kind.has_work(&self.node)) {
            self.wake(|threads| &threads.background[kind as usize]);
        }
        if self.node.slow_work().has_work() {
            self.wake(|threads| &threads.slow_work);
        }
        if wrote {
            self.notify_fault();
        }
    }

    /// Writes on this thread, unless others depend on it while the disk hangs.
    fn write_or_wake(&self, dir: usize, writes: Writes) -> bool {
        let appender = self.threads.get().and_then(|threads| threads.appenders.get(dir));
        if !self.node.write_work(
            dir,
            if appender.is_some() || writes == Writes::All { Writes::All } else { Writes::Urgent },
        ) {
            return false;
        }
        let is_main = self.main.get() == Some(&thread::current().id());
        match appender {
            // The main thread appends mostly metadata, which needs a sync too.
            _ if is_main => self.wake(|threads| &threads.writers[dir]),
            Some(appender) => appender.unpark(),
            None if writes == Writes::Small => {
                let wrote = self.write(dir, writes, WRITING_MAX);
                if self.node.write_work(dir, Writes::Large) {
                    self.wake(|threads| &threads.writers[dir]);
                }
                return wrote;
            }
            None => return self.write(dir, writes, BULK_WRITING_MAX),
        }
        false
    }

    fn append_turn(&self, dir: usize) -> bool {
        let turn =
            |writes| self.node.write_work(dir, writes) && self.node.write_turn(dir, writes, self.clock.now());
        (turn(Writes::Small) | turn(Writes::Large)) || turn(Writes::All)
    }

    /// Writes appended records of a log directory. Logs that other threads are writing are left to them, and after
    /// `micros_max` all that are urgent to the directory's writer thread.
    fn write(&self, dir: usize, writes: Writes, micros_max: u64) -> bool {
        let mut since = None;
        let mut wrote = false;
        while self.node.write_work(dir, writes) {
            let now = self.clock.now();
            let is_over = now.mono.micros_since(*since.get_or_insert(now.mono)) > micros_max;
            if is_over && writes != Writes::All {
                self.wake(|threads| &threads.writers[dir]);
                break;
            }
            if !self.node.write_turn(dir, writes, now) {
                if writes != Writes::All {
                    break;
                }
                // Another thread has the write queue. If that is the writer's thread, which begins a segment of another
                // log, it leaves old records to the threads that copy.
                thread::sleep(BUSY_PAUSE);
                continue;
            }
            wrote = true;
            if writes == Writes::All {
                thread::yield_now();
            }
        }
        wrote
    }

    /// Runs the timers of the node until dropped.
    pub async fn run_timers(&self) {
        self.main.get_or_init(|| thread::current().id());
        loop {
            in_owned_state(|| self.node.advance(self.clock.now()));
            if Cleaner(&self.node).has_work() {
                self.wake(|threads| &threads.cleaner);
            }
            self.phase.notify_waiters();
            let deadline = self.node.next_deadline();
            self.armed.store(deadline.0, Ordering::SeqCst);
            self.look_after();
            let sleep = tokio::time::sleep(self.clock.until(deadline));
            tokio::select! {
                () = sleep => {}
                () = self.nearer_deadline.notified() => {}
            }
        }
    }

    /// Waits until the node may have requests for other nodes.
    pub async fn outgoing(&self) {
        if !self.node.peers().has_waiting() {
            self.requests.notified().await;
        }
    }

    /// Passes the response of another node, or the reason why there is none, to the node.
    pub fn deliver(&self, traffic: Traffic, recipient: Recipient, response: PeerResponse) {
        let began = Instant::now();
        in_owned_state(|| self.node.deliver(recipient, response, self.clock.now()));
        match traffic {
            Traffic::CatchUp => {
                thread::yield_now();
                self.look_after_writes(Writes::All);
                // Leaves half of the time to requests, if there are any.
                if self.has_served_meanwhile() {
                    thread::sleep(began.elapsed());
                }
            }
            Traffic::Control => {
                self.phase.notify_waiters();
                self.look_after();
            }
            Traffic::Replication => self.served(ThreadKind::Bulk),
        }
    }

    /// Whether [`Work::served`] was called since this thread has asked last. Requests set a flag instead of counting, so that
    /// they rarely write to memory which all threads share.
    fn has_served_meanwhile(&self) -> bool {
        thread_local!(static SEEN: Cell<u64> = const { Cell::new(0) });
        let added = u64::from(self.has_served.swap(false, Ordering::Relaxed));
        let count = self.served_count.fetch_add(added, Ordering::Relaxed) + added;
        SEEN.replace(count) != count
    }

    /// Waits until the node has reached `phase`.
    ///
    /// # Errors
    /// The reason why the broker cannot start.
    pub async fn reached(&self, phase: Phase) -> Result<(), StartFault> {
        loop {
            let notified = self.phase.notified();
            if let Some(fault) = self.node.take_start_fault() {
                return Err(fault);
            }
            if self.node.phase() >= phase {
                return Ok(());
            }
            notified.await;
        }
    }

    /// Ends the leadership of the quorum, and waits until the other voters know it.
    pub async fn resign(&self) {
        in_owned_state(|| self.node.resign(self.clock.now()));
        self.look_after();
        loop {
            let notified = self.phase.notified();
            if self.node.has_resigned() {
                return;
            }
            notified.await;
        }
    }

    /// Waits until the node has a fault.
    pub async fn fault(&self) {
        while self.node.fault().is_none() {
            self.fault.notified().await;
        }
    }

    fn wake(&self, which: impl FnOnce(&Threads) -> &Thread) {
        // A thread that is not registered yet checks for work when it starts.
        if let Some(threads) = self.threads.get() {
            which(threads).unpark();
        }
    }

    /// Starts a thread that calls `turn` until the server stops. The thread sleeps when `turn` returns false.
    fn spawn(
        self: &Arc<Work>,
        name: &str,
        joins: &mut Vec<JoinHandle<()>>,
        mut turn: impl FnMut(&Arc<Work>) -> bool + Send + 'static,
    ) -> io::Result<Thread> {
        let work = self.clone();
        let join = thread::Builder::new().name(format!("klamm-{name}")).spawn(move || {
            while !work.stopping.load(Ordering::Acquire) {
                if in_owned_state(|| turn(&work)) {
                    work.phase.notify_waiters();
                    work.look_after();
                    work.notify_fault();
                } else {
                    thread::park();
                }
            }
        })?;
        let thread = join.thread().clone();
        joins.push(join);
        Ok(thread)
    }

    fn cleaner_turn(self: &Arc<Work>, compactions: &mut CompactionThreads) -> bool {
        let was_due = Cleaner(&self.node).turn(self.clock.now());
        while let Some(compaction) = Cleaner(&self.node).next_compaction() {
            let work = self.clone();
            compactions.run(move || {
                in_owned_state(|| Cleaner(&work.node).compact(&compaction, work.clock.now()));
                work.look_after();
                work.notify_fault();
                // Another log may have waited for this round to end.
                work.wake(|threads| &threads.cleaner);
            });
        }
        was_due
    }

    fn writer_turn(&self, dir: usize) -> bool {
        let errand = self.errands[dir].lock().take();
        if let Some(errand) = errand {
            errand();
        }
        self.write(dir, Writes::Urgent, WRITING_MAX) | self.sync_turn(dir)
    }

    /// Runs parts of requests until the server stops.
    fn run_slow_work(&self) {
        lower_priority();
        while !self.stopping.load(Ordering::Acquire) {
            match self.node.slow_work().take() {
                Some(work) => run_part(work),
                None => thread::park(),
            }
        }
    }

    fn sync_turn(&self, dir: usize) -> bool {
        let begin = self.clock.now();
        let worked = self.node.sync_turn(dir, begin);
        if worked {
            self.flushes[dir].add(self.clock.mono().micros_since(begin.mono));
        }
        worked
    }

    fn notify_fault(&self) {
        if self.node.fault().is_some() {
            self.fault.notify_one();
        }
    }
}
