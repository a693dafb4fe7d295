using System.Reflection;
using System.Runtime.InteropServices;
using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Testing;

/// <summary>Gives a real RocksDB tiny write buffers and pauses its flushes. It then stops all writes by itself, until this is disposed.</summary>
internal sealed class WriteStall : IDisposable
{
    private readonly nint _handle;

    public WriteStall(StateDatabase database)
    {
        _handle = (nint)InnerOf(InnerOf(database));
        nint error = 0;
        SetOptions(_handle, count: 1, ["write_buffer_size"], ["65536"], ref error);
        PauseBackgroundWork(_handle, ref error);
        Assert.Null(Marshal.PtrToStringUTF8(error));
    }

    public void Dispose()
    {
        nint error = 0;
        ContinueBackgroundWork(_handle, ref error);
        Assert.Null(Marshal.PtrToStringUTF8(error));
    }

    private static object InnerOf(object outer) =>
        outer.GetType().GetField("_database", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(outer)!;

    [DllImport("rocksdb", EntryPoint = "rocksdb_set_options", BestFitMapping = false)]
    private static extern void SetOptions(nint database, int count, string[] names, string[] values, ref nint error);

    [DllImport("rocksdb", EntryPoint = "rocksdb_pause_background_work")]
    private static extern void PauseBackgroundWork(nint database, ref nint error);

    [DllImport("rocksdb", EntryPoint = "rocksdb_continue_background_work")]
    private static extern void ContinueBackgroundWork(nint database, ref nint error);
}
