//! Tiered storage (KIP-405) without I/O: which segments are in the store, what their objects are, and what may be deleted.
//!
//! ```text
//! __remote_log_metadata ─► Event ─► Catalogue::replay ─► RemoteSegments ─┬─► expiry: what to delete
//!                                          the replica's History ────────┴─► Reader ─► Cache ─► Load ─► StoreRequest
//! ```
//!
//! Lowest first:
//! * [`store`] – requests to an object store, as values
//! * [`segment`] – a segment and its states; [`event`] – the records about it; [`catalogue`] – all segments, and their snapshot
//! * [`history`] – which of them belong to the log of a replica; [`expiry`] – which are deleted
//! * [`objects`] – names and contents of the objects
//! * [`cache`] – parts of objects in memory; [`reader`] – batches, aborted transactions and timestamps
//! * [`backup`] – what the store has besides segments; [`restore`] – a new cluster from a store

pub mod backup;
pub mod cache;
pub mod catalogue;
pub mod event;
pub mod expiry;
pub mod history;
pub mod objects;
pub mod reader;
pub mod restore;
pub mod segment;
#[cfg(test)]
mod testing;

pub use catalogue::{Catalogue, RemoteSegments};
pub use event::{Event, METADATA_TOPIC, metadata_partition};
pub use history::History;
pub use klamm_log::Retention;
pub use klamm_store_requests as store;
pub use objects::Layout;
pub use segment::{RemotePartition, RemoteSegment, SegmentState};
pub use store::{StoreFault, StoreFaultKind, StoreRequest, StoreResponse};
