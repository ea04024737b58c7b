//! The limits of an async operator.

use std::time::Duration;

/// How [`Stream::map_async`](crate::Stream::map_async) calls its function.
///
/// ```
/// # use std::time::Duration;
/// # use klamm_streams::Calls;
/// let calls = Calls::at_once(100).timeout(Duration::from_secs(2)).retries(5);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct Calls {
    pub(super) concurrency: usize,
    pub(super) timeout: Duration,
    pub(super) retries: u32,
    pub(super) first_pause: Duration,
    pub(super) pause_max: Duration,
}

impl Calls {
    /// At most this number of calls run at the same time, in all tasks of an instance together. A call that
    /// pauses before a retry counts too. For 1,000 calls a second that take 50 ms, it must be more than 50.
    pub const fn at_once(concurrency: usize) -> Calls {
        Calls {
            concurrency,
            timeout: Duration::from_secs(30),
            retries: 10,
            first_pause: Duration::from_millis(100),
            pause_max: Duration::from_secs(10),
        }
    }

    /// An attempt that takes longer is dropped, and counts as failed. The default is 30 s.
    pub const fn timeout(self, timeout: Duration) -> Calls {
        Calls { timeout, ..self }
    }

    /// The number of further attempts after an error or a timeout. The default is 10, whose pauses last 43 s.
    /// With `u32::MAX`, the task waits for the end of any outage.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use klamm_streams::Calls;
    /// let calls = Calls::at_once(100).retries(u32::MAX);
    /// ```
    pub const fn retries(self, retries: u32) -> Calls {
        Calls { retries, ..self }
    }

    /// The pause before the first retry, and the maximum up to which it doubles. The defaults are 100 ms and 10 s.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use klamm_streams::Calls;
    /// let calls = Calls::at_once(100).backoff(Duration::from_secs(1), Duration::from_secs(60));
    /// ```
    pub const fn backoff(self, first: Duration, max: Duration) -> Calls {
        Calls { first_pause: first, pause_max: max, ..self }
    }

    /// Says why these options are invalid, if they are.
    pub(super) fn problem(self) -> Option<&'static str> {
        if self.concurrency == 0 {
            Some("Calls::at_once must be at least 1")
        } else if self.timeout.is_zero() {
            Some("Calls::timeout must be more than 0")
        } else if self.first_pause > self.pause_max {
            Some("the first pause of Calls::backoff is longer than its maximum")
        } else {
            None
        }
    }
}
