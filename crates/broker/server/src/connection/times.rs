//! Time limits of a connection, and the one timer that enforces them.
//!
//! | What | From | For |
//! |---|---|---|
//! | authentication with SASL | the beginning, before the TLS handshake | `klamm.authentication.max.ms`, whatever the server does meanwhile |
//! | first request | the beginning | `klamm.first.request.max.ms`, until it is there |
//! | an incomplete request | its first byte | `klamm.frame.max.ms` and the time that its bytes may take |
//! | responses that the client does not read | the last byte read | `klamm.send.stall.max.ms`; 30 s with records from remote storage |
//! | no activity | the last byte | `connections.max.idle.ms`, also while a request waits, as in Kafka, because the client may be gone |
//!
//! Time in which the server itself does not read (the client is throttled, or memory is exhausted) does not count, but
//! a connection that is throttled for longer than it may be idle is closed, as in Kafka.
//! The timer is only set again if it must fire earlier, so a busy connection does not touch it.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::{Instant, Sleep};

use super::{ConnectionLimits, End};

/// Maximum time without progress for responses with records from remote storage. A few of them fill their memory limit.
const REMOTE_STALL_MAX: Duration = Duration::from_secs(30);

/// The state of a connection when its timer fires.
pub struct Moment {
    /// Number of received bytes of an incomplete request.
    pub unfinished: Option<usize>,
    /// Whether the server has stopped reading.
    pub is_held_back: bool,
    /// Whether unsent responses have records from remote storage.
    pub has_remote_records: bool,
    /// The time for which the client may work on records that it has locked. Closing the connection would end the locks.
    pub lock_time: Duration,
}

pub struct Times {
    last_active: Instant,
    /// None once the client is authenticated, and without SASL.
    authentication_end: Option<Instant>,
    /// None once the first request is there.
    first_request_end: Option<Instant>,
    unfinished_since: Option<Instant>,
    unsent_since: Option<Instant>,
    muted_until: Option<Instant>,
    rings_at: Instant,
    timer: Pin<Box<Sleep>>,
}

impl Times {
    pub fn new(limits: &ConnectionLimits, now: Instant) -> Times {
        let first_request_end = now + limits.first_request_max;
        let rings_at = first_request_end.min(now + limits.idle_max);
        Times {
            last_active: now,
            authentication_end: None,
            first_request_end: Some(first_request_end),
            unfinished_since: None,
            unsent_since: None,
            muted_until: None,
            rings_at,
            timer: Box::pin(tokio::time::sleep_until(rings_at)),
        }
    }

    /// The connection ends at `end` unless its client has authenticated itself.
    pub fn await_authentication(&mut self, end: Instant) {
        self.authentication_end = Some(end);
        self.ring_by(end);
    }

    pub fn awaits_authentication(&self) -> bool {
        self.authentication_end.is_some()
    }

    pub fn note_authenticated(&mut self) {
        self.authentication_end = None;
    }

    pub fn is_muted(&self) -> bool {
        self.muted_until.is_some()
    }

    /// The client was told to wait for this time.
    pub fn mute(&mut self, time: Duration) {
        let until = Instant::now() + time;
        self.muted_until = self.muted_until.max(Some(until));
        self.ring_by(until);
    }

    /// Bytes were received or sent.
    pub fn note_active(&mut self, now: Instant) {
        self.last_active = now;
    }

    /// A request has begun.
    pub fn note_request(&mut self) {
        self.first_request_end = None;
        self.unfinished_since = None;
    }

    /// Notes after a turn whether a part of a request has arrived.
    pub fn note_unfinished(&mut self, is_unfinished: bool, limits: &ConnectionLimits) {
        match (is_unfinished, self.unfinished_since) {
            (false, _) => self.unfinished_since = None,
            (true, Some(_)) => {}
            (true, None) => {
                let now = Instant::now();
                self.unfinished_since = Some(now);
                self.ring_by(now + limits.frame_max);
            }
        }
    }

    /// Notes after a turn whether responses are unsent, and whether the socket took some bytes.
    pub fn note_unsent(&mut self, is_unsent: bool, took: bool, limits: &ConnectionLimits) {
        if !is_unsent {
            self.unsent_since = None;
        } else if took || self.unsent_since.is_none() {
            let now = Instant::now();
            self.unsent_since = Some(now);
            self.ring_by(now + limits.send_stall_max.min(REMOTE_STALL_MAX));
        }
    }

    /// Restarts the timeouts: the server itself has not read for some time.
    pub fn forgive(&mut self, now: Instant, limits: &ConnectionLimits) {
        self.unfinished_since = self.unfinished_since.map(|_| now);
        self.first_request_end = self.first_request_end.map(|_| now + limits.first_request_max);
        self.last_active = now;
    }

    fn ring_by(&mut self, at: Instant) {
        if at < self.rings_at {
            self.rings_at = at;
            self.timer.as_mut().reset(at);
        }
    }

    /// Ends a mute time, or the connection. Returns whether there is more to do now.
    pub fn poll(
        &mut self,
        limits: &ConnectionLimits,
        moment: impl Fn() -> Moment,
        cx: &mut Context<'_>,
    ) -> Result<bool, End> {
        let mut unmuted = false;
        while let Poll::Ready(()) = self.timer.as_mut().poll(cx) {
            let now = Instant::now();
            let moment = moment();
            let was_muted = self.is_muted();
            if self.muted_until.is_some_and(|until| until <= now) {
                self.muted_until = None;
                unmuted = true;
            }
            if was_muted || moment.is_held_back {
                let last_active = self.last_active;
                self.forgive(now, limits);
                // A throttle time may be days, and a muted connection does not notice that its client has left.
                if self.is_muted() {
                    self.last_active = last_active;
                }
            }
            self.rings_at = self.next(limits, &moment, now)?;
            self.timer.as_mut().reset(self.rings_at);
        }
        Ok(unmuted)
    }

    /// Returns when to check the timeouts again, or why the connection must end.
    fn next(&self, limits: &ConnectionLimits, moment: &Moment, now: Instant) -> Result<Instant, End> {
        let frame_bytes = moment.unfinished.unwrap_or(0);
        // Remote records may be added to a stalled connection later, so it is checked again.
        let remote_since = |since| if moment.has_remote_records { since } else { now };
        let ends = [
            (self.authentication_end, End::NotAuthenticated),
            (self.first_request_end, End::NoRequest),
            (
                self.unfinished_since.map(|since| since + limits.frame_time(frame_bytes)),
                End::SlowRequest { frame_bytes },
            ),
            (self.unsent_since.map(|since| since + limits.send_stall_max), End::NotRead),
            (self.unsent_since.map(|since| remote_since(since) + REMOTE_STALL_MAX), End::RemoteNotRead),
            (Some(self.last_active + limits.idle_max.max(moment.lock_time)), End::Idle),
        ];
        let mut next = self.muted_until;
        for (at, end) in ends {
            let Some(at) = at else { continue };
            if at <= now {
                return Err(end);
            }
            next = Some(next.map_or(at, |next| next.min(at)));
        }
        Ok(next.unwrap_or(now + limits.idle_max))
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn unread_remote_records_end_a_connection_sooner_than_local_ones() {
        let limits = ConnectionLimits::new(1_024, Duration::from_secs(3_600));
        // The seconds after the last read at which remote records are added, and at which the connection ends.
        for (added, ended) in [(Some(0), 30), (Some(45), 70), (None, 600)] {
            let mut times = Times::new(&limits, Instant::now());
            times.note_request();
            times.note_unsent(true, false, &limits);
            tokio::time::sleep(Duration::from_secs(20)).await;
            times.note_unsent(true, true, &limits);
            let last_read = Instant::now();
            let moment = || Moment {
                unfinished: None,
                is_held_back: false,
                lock_time: Duration::ZERO,
                has_remote_records: added.is_some_and(|added: u64| last_read.elapsed().as_secs() >= added),
            };
            let end =
                poll_fn(|cx| times.poll(&limits, moment, cx).err().map_or(Poll::Pending, Poll::Ready)).await;
            assert_eq!(last_read.elapsed().as_secs(), ended);
            assert!(matches!((end, added), (End::RemoteNotRead, Some(_)) | (End::NotRead, None)));
        }
    }
}
