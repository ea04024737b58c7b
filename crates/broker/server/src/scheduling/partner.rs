//! Network threads come in pairs, so that small requests do not wait while a large one is received, checked or written,
//! or while a large response is read from the disk. The kernel may block a thread for each of these.
//!
//! A connection begins on the first thread of a pair, and moves between the two (`connection/placement`). The bulk thread
//! starts when the first connection moves there, and stops with the first thread.

use std::io;
use std::thread::JoinHandle;

use tokio::sync::mpsc::{UnboundedSender, WeakUnboundedSender};

/// Which connections a network thread serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ThreadKind {
    /// New ones, and those with small requests and responses.
    Small,
    Bulk,
}

/// A thread that runs until its inbox is closed.
pub struct Running<T> {
    pub inbox: UnboundedSender<T>,
    pub thread: JoinHandle<()>,
}

/// The other thread of a pair; `T` is what arrives in its inbox.
pub enum Partner<T> {
    /// Has the function that starts the bulk thread.
    Unstarted(Box<dyn Fn() -> io::Result<Running<T>> + Send>),
    Bulk(Running<T>),
    /// Weak, because otherwise each thread of the pair would keep the other one running.
    Small(WeakUnboundedSender<T>),
    Stopped,
}

impl<T> Partner<T> {
    /// `None` if the network thread stops, or if the system has no thread or file descriptors for it.
    pub fn inbox(&mut self) -> Option<UnboundedSender<T>> {
        if let Partner::Unstarted(start) = self {
            *self = Partner::Bulk(start().ok()?);
        }
        match self {
            Partner::Bulk(running) => Some(running.inbox.clone()),
            Partner::Small(inbox) => inbox.upgrade(),
            Partner::Unstarted(_) | Partner::Stopped => None,
        }
    }

    /// Tells the bulk thread to stop and returns its thread, which ends soon.
    pub fn stop(&mut self) -> Option<JoinHandle<()>> {
        match std::mem::replace(self, Partner::Stopped) {
            Partner::Bulk(running) => Some(running.thread),
            Partner::Unstarted(_) | Partner::Small(_) | Partner::Stopped => None,
        }
    }
}
