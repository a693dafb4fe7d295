using ActorPhysics.Benchmarks.Replicas;
using ActorPhysics.Core;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Frames;
using BenchmarkDotNet.Attributes;

namespace ActorPhysics.Benchmarks;

/// <summary>An entry of 32 puts between the leader's memory, the wire and the journal.</summary>
public class CodecBenchmarks
{
    private readonly GroupConfiguration _configuration = Founding.GroupOf(3);
    private readonly PooledBuffer _output = new();
    private readonly List<Unverified<LineMessage>> _decoded = [];
    private FrameWriter _frames = null!;
    private AppendEntries _append = null!;
    private AppendAccepted _accepted = null!;
    private byte[] _appendBody = [];
    private byte[] _acceptedBody = [];

    [GlobalSetup]
    public void Found()
    {
        _frames = new FrameWriter(_output, new FrameLimits(16 << 20));
        var batch = new CommandBatchWriter();
        Array.ForEach(Founding.Puts(32), put => batch.Add(put));
        var epoch = new LeaderEpoch(3);
        var entry = new CommandEntry(new LogPosition(epoch, new LogIndex(100)), batch.WrittenMemory.ToArray(), batch.Count, new LogTime(1_700_000_000_000));
        CommitEvidence commit = CommitEvidence.Gather(
            _configuration, new LogPosition(epoch, new LogIndex(98)), new ReplicaId(1), [new LogIndex(99), new LogIndex(98), new LogIndex(97)]);
        _append = new AppendEntries(EnvelopeTo(2, epoch), new LogPosition(epoch, new LogIndex(99)), [entry], commit);
        _accepted = new AppendAccepted(EnvelopeTo(1, epoch), new LogIndex(100));
        _appendBody = BodyOf(_append);
        _acceptedBody = BodyOf(_accepted);
    }

    [Benchmark]
    public int EncodeAppend() => Encode(_append);

    [Benchmark]
    public int DecodeAppend() => Decode(_appendBody);

    [Benchmark]
    public int EncodeAccepted() => Encode(_accepted);

    [Benchmark]
    public int DecodeAccepted() => Decode(_acceptedBody);

    [Benchmark]
    public int EncodeRecord() => HistoryEventCodec.Encode(new EntriesAppended(_append.Entries)).Length;

    private Envelope EnvelopeTo(ulong replica, LeaderEpoch epoch) =>
        new(_configuration.Group, _configuration.Incarnation, new ReplicaId(3 - replica), new ReplicaRun(1), new ReplicaId(replica), epoch);

    private int Encode(LineMessage message)
    {
        _output.Clear();
        LineMessageCodec.Write(_frames, message);
        _frames.EndIfOpen();
        return _output.Count;
    }

    private byte[] BodyOf(LineMessage message)
    {
        Encode(message);
        return _output.WrittenSpan[FrameHeader.EncodedBytes..].ToArray();
    }

    private int Decode(byte[] body)
    {
        _decoded.Clear();
        return LineMessageCodec.TryRead(body, _ => ConfigurationTrail.Of(_configuration, default), _decoded, out string? refusal)
            ? _decoded.Count
            : throw new InvalidOperationException(refusal);
    }
}
