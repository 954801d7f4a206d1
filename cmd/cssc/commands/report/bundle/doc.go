// Package bundle writes a support bundle: an archive of collected parts, with a manifest that lists
// the source, the time and the errors of each part.
//
// # Model
//
// A Bundle is a compressed tar archive. Parts are added one after another. A function with a time limit
// collects each part; then secrets are removed, the size is limited, and the part is written. The
// manifest is the last part.
//
// # Guarantees
//
// A part that fails, hangs or is too large does not affect the others; the manifest records it. No part
// exceeds Limits.Part and all parts together do not exceed Limits.Total, before compression. The
// archive contains nothing that Secrets recognizes: keys in common encodings, and values after words
// such as "password".
//
// # What is not guaranteed
//
// Secrets without such a mark are not recognized, so the sender must check the bundle. A collecting
// function that hangs in the kernel keeps its goroutine until the process ends.
//
// # Concurrency
//
// A Bundle is not safe for concurrent use. Collecting functions run on separate goroutines.
package bundle
