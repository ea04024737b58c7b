//! Results compared with those of Java.
