//! Requests in progress, for thread dumps.
//!
//! * [`answering`] – the request that each thread is answering
//! * [`waiting`] – requests that wait and occupy no thread

pub mod answering;
pub mod waiting;
