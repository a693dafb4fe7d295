namespace ActorPhysics.Machines.Stores;

/// <summary>A row of a store that waits in memory for the disk.</summary>
/// <param name="Value">Null hides a key that is on the disk.</param>
/// <param name="NewIn">
/// The store's period in which the key was known to be absent from the disk; 0 if it never was. A period ends whenever
/// changes may have reached the disk.
/// </param>
internal readonly record struct Change(byte[]? Value, long NewIn);
