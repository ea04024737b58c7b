//! Requests of one connection that have no response yet, and the throttle time of its node.
//!
//! A throttled connection sends nothing until the throttle time of the last response has passed. The timeouts of
//! pending requests are extended by that time (KIP-219; Kafka: `NetworkClient.maybeThrottle`).

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::connection::traffic::Meter;
use crate::fault::ClientFault;

pub struct Exchange {
    state: Mutex<State>,
    cause: OnceLock<ClientFault>,
    pub meter: Arc<Meter>,
}

struct State {
    /// The pending calls, in the order of their requests; `None` once the connection has ended.
    waiting: Option<VecDeque<Waiting>>,
    throttled_until: Option<Instant>,
    /// Sum of all throttle times.
    throttled_total: Duration,
}

struct Waiting {
    response: oneshot::Sender<Bytes>,
    since: Instant,
}

impl Exchange {
    pub fn new(meter: Arc<Meter>) -> Exchange {
        let waiting = Some(VecDeque::new());
        Exchange {
            state: Mutex::new(State { waiting, throttled_until: None, throttled_total: Duration::ZERO }),
            cause: OnceLock::new(),
            meter,
        }
    }

    #[inline]
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Registers a request. `hand_over` queues its bytes under the same lock, so that both orders agree. False when the
    /// connection has ended.
    pub fn begin(
        &self,
        response: oneshot::Sender<Bytes>,
        now: Instant,
        hand_over: impl FnOnce() -> bool,
    ) -> bool {
        let mut state = self.state();
        let Some(waiting) = state.waiting.as_mut() else { return false };
        let is_sent = hand_over();
        if is_sent {
            waiting.push_back(Waiting { response, since: now });
        }
        is_sent
    }

    /// Passes a response to the oldest pending request; false when there is none.
    #[inline]
    pub fn complete(&self, frame: Bytes) -> bool {
        match self.state().waiting.as_mut().and_then(VecDeque::pop_front) {
            // The caller may have stopped waiting.
            Some(oldest) => {
                self.meter.traffic().response_time += oldest.since.elapsed();
                let _ = oldest.response.send(frame);
                true
            }
            None => false,
        }
    }

    /// Marks the connection as closed, and ends the pending calls by dropping their senders.
    pub fn end(&self) {
        let waiting = self.state().waiting.take();
        drop(waiting);
    }

    /// Notes why the connection ends, before the pending calls do. The first cause counts.
    pub fn set_cause(&self, fault: ClientFault) {
        self.cause.get_or_init(|| fault);
    }

    pub fn cause(&self) -> Option<ClientFault> {
        self.cause.get().cloned()
    }

    #[inline]
    pub fn is_open(&self) -> bool {
        self.state().waiting.is_some()
    }

    pub fn in_flight(&self) -> usize {
        self.state().waiting.as_ref().map_or(0, VecDeque::len)
    }

    pub fn waiting_since(&self) -> Option<Instant> {
        self.state().waiting.as_ref()?.front().map(|oldest| oldest.since)
    }

    /// Applies the throttle time of a response. A response never shortens the time that an earlier one has set.
    pub fn throttle(&self, time: Duration, now: Instant) {
        if time.is_zero() {
            return;
        }
        self.meter.traffic().throttle_time += time;
        let mut state = self.state();
        state.throttled_total += time;
        state.throttled_until = state.throttled_until.max(Some(now + time));
    }

    #[inline]
    pub fn throttled_until(&self, now: Instant) -> Option<Instant> {
        self.state().throttled_until.filter(|until| *until > now)
    }

    #[inline]
    pub fn throttled_total(&self) -> Duration {
        self.state().throttled_total
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_go_to_the_oldest_request_until_the_end() {
        let (exchange, now) = (Exchange::new(Arc::default()), Instant::now());
        let (first, mut first_response) = oneshot::channel();
        let (second, mut second_response) = oneshot::channel();
        assert!(exchange.begin(first, now, || true));
        assert!(exchange.begin(second, now + Duration::from_secs(1), || true));
        assert_eq!((exchange.in_flight(), exchange.waiting_since()), (2, Some(now)));
        assert!(exchange.complete(Bytes::from_static(b"a")));
        assert_eq!(first_response.try_recv().as_deref(), Ok(&b"a"[..]));
        exchange.end();
        assert!(second_response.try_recv().is_err());
        assert!(!exchange.is_open() && !exchange.complete(Bytes::new()));
        assert!(
            !exchange.begin(oneshot::channel().0, now, || panic!("nothing is sent on a closed connection"))
        );
    }

    #[test]
    fn a_response_never_shortens_the_throttle_time() {
        let (exchange, now) = (Exchange::new(Arc::default()), Instant::now());
        let ms = Duration::from_millis;
        exchange.throttle(ms(100), now);
        exchange.throttle(ms(10), now);
        exchange.throttle(Duration::ZERO, now + ms(500));
        assert_eq!(exchange.throttled_until(now), Some(now + ms(100)));
        assert_eq!(exchange.throttled_until(now + ms(100)), None);
        assert_eq!(exchange.throttled_total(), ms(110));
    }
}
