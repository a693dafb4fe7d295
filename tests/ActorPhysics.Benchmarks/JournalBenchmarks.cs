using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage.Journal;
using BenchmarkDotNet.Attributes;

namespace ActorPhysics.Benchmarks;

/// <summary>One append to the write-ahead journal until it is durable: the disk of the temporary folder has the largest share.</summary>
public class JournalBenchmarks : IJournalCallback
{
    private readonly JournalStreamId _stream = new(new GroupId(1), new ReplicaId(1));
    private readonly SemaphoreSlim _durable = new(0);
    private DirectoryInfo _folder = null!;
    private WriteAheadJournal _journal = null!;
    private JournalRecord[] _records = [];
    private JournalSequence _next;

    [Params(300, 100_000)]
    public int Bytes { get; set; }

    [GlobalSetup]
    public void Open()
    {
        _folder = Directory.CreateTempSubdirectory("actorphysics-benchmark-");
        _journal = WriteAheadJournal.Open(_folder.FullName);
        _journal.Replay(_stream);
        _next = JournalSequence.Zero.Next;
        _records = [new JournalRecord(new byte[Bytes], guarded: false)];
    }

    [GlobalCleanup]
    public void Close()
    {
        _journal.Dispose();
        _folder.Delete(recursive: true);
    }

    [Benchmark]
    public void Append()
    {
        _journal.Append(_stream, _next, _records, new PersistTicket(_next.Value), this);
        _journal.DeleteThrough(_stream, _next.Previous);
        _next = _next.Next;
        _durable.Wait();
    }

    void IJournalCallback.Durable(PersistTicket ticket) => _durable.Release();

    void IJournalCallback.Failed(PersistTicket ticket, JournalFault fault) => throw new IOException(fault.ToString());
}
