using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Wire.Backup;
using Google.Protobuf;
using ArchivedLog = ActorPhysics.Wire.Protos.ArchivedLog;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>
/// Reads a group's section of a backup. That is a state, or, if it comes from an archive, a state and the entries to apply to it:
/// <code>replay := "APREPLAY"  u64 incarnation  u64 last index  state  (u32 length  ArchivedLog)*</code>
/// </summary>
internal static class BackupState
{
    private const int HeaderBytes = 24;

    private static ReadOnlySpan<byte> Magic => "APREPLAY"u8;

    /// <summary>The start of a section whose entries lead to the position of <paramref name="end"/>.</summary>
    public static byte[] ReplayHeader(BackupGroup end)
    {
        byte[] header = new byte[HeaderBytes];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(8), end.Incarnation.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(16), end.Index.Value);
        return header;
    }

    /// <summary>What follows a point's entries in a section, to have the replay compare its digest with that point's.</summary>
    public static byte[] CheckOf(BackupGroup group, ulong point) =>
        Frame(new ArchivedLog { Check = new() { Index = group.Index.Value, Digest = group.Digest, Point = point } });

    public static byte[] Frame(ArchivedLog log)
    {
        byte[] framed = new byte[sizeof(int) + log.CalculateSize()];
        BinaryPrimitives.WriteInt32LittleEndian(framed, framed.Length - sizeof(int));
        log.WriteTo(framed.AsSpan(sizeof(int)));
        return framed;
    }

    /// <summary>Copies a section in the form to which frames can be added.</summary>
    public static void CopyAsReplay(BackupGroup group, Stream section, Stream output)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        section.Position = 0;
        header = header[..section.ReadAtLeast(header, HeaderBytes, throwOnEndOfStream: false)];
        output.Write(IsReplay(header) ? [] : ReplayHeader(group));
        output.Write(header);
        section.CopyTo(output);
    }

    /// <summary>The machine's name, unchecked; null if the section holds no replicated state.</summary>
    public static string? PeekMachine(Stream section)
    {
        Span<byte> start = stackalloc byte[HeaderBytes + ReplicatedStateFormat.PeekBytes];
        section.Position = 0;
        start = start[..section.ReadAtLeast(start, start.Length, throwOnEndOfStream: false)];
        return ReplicatedStateFormat.PeekMachine(IsReplay(start) ? start[HeaderBytes..] : start);
    }

    /// <summary>The state of a backup's config group. It is empty if there is none.</summary>
    /// <exception cref="InvalidDataException">It cannot be read.</exception>
    public static ConfigState ReadConfig(BackupSections backup)
    {
        if (backup.Manifest.Groups.FirstOrDefault(group => group.Machine == ConfigMachine.Name) is not { } config)
        {
            return ConfigState.Empty;
        }

        try
        {
            using Stream section = backup.Open(config.Id);
            return ((ConfigMachine)Restore(ConfigMachine.Definition, section).Machine).State;
        }
        catch (InvalidDataException fault)
        {
            throw new InvalidDataException(
                $"The config group in '{backup.Name}' cannot be read. If a later release wrote it, use that release. {fault.Message}", fault);
        }
    }

    /// <param name="section">It must be able to seek.</param>
    /// <param name="rules">How a replica checks this machine's results against the log; null if it does not.</param>
    /// <exception cref="InvalidDataException">The section is damaged, or this build gives other results than the cluster did.</exception>
    public static ReplicatedState Restore(StateMachineDefinition definition, Stream section, ResultCheckSettings? rules = null)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        section.Position = 0;
        if (!IsReplay(header[..section.ReadAtLeast(header, HeaderBytes, throwOnEndOfStream: false)]))
        {
            section.Position = 0;
            return ReplicatedState.Restore(definition, section, out _);
        }

        var state = ReplicatedState.Restore(definition, section, out _);
        try
        {
            state.Incarnation = new GroupIncarnation(BinaryPrimitives.ReadUInt64LittleEndian(header[8..]));
            Replay(state, section, rules);
            return state.Applied.Index.Value == BinaryPrimitives.ReadUInt64LittleEndian(header[16..])
                ? state
                : throw new InvalidDataException($"The archived entries end early, at {state.Applied.Index.Value}.");
        }
        catch
        {
            state.Close();
            throw;
        }
    }

    private static bool IsReplay(ReadOnlySpan<byte> start) => start.Length >= HeaderBytes && start.StartsWith(Magic);

    private static InvalidDataException OtherBuild(StateMachineDefinition definition, string problem) => new(
        $"State machine '{definition.Name}' cannot replay the archived commands: {problem}. Restore with the build that ran at that time, "
        + "or to the time of a base, which 'actorphysics archive' lists.");

    private static void Replay(ReplicatedState state, Stream logs, ResultCheckSettings? rules)
    {
        using var results = new AppliedBatch();

        // An order to quarantine or to accept breaks the archive's log, so the entries have none.
        ResultCheck? check = rules is null ? null : new ResultCheck(ReplicaId.None, rules, new QuarantineIndex(new HistoryLog(default)));
        while (ReadLog(logs) is { } log)
        {
            // The first points after a base begin before its cut.
            foreach (ArchivedLog.Types.Entry entry in log.Entries.Where(entry => entry.Index > state.Applied.Index.Value))
            {
                Apply(state, entry, results, check);
            }

            if (!log.LaterErasures.IsEmpty)
            {
                (state.Machine as IErasingMachine)?.EraseAgain(state, log.LaterErasures.Span, new GroupId(log.Taker));
            }

            if (log.Check is { } due && state.Definition.IsBuiltIn && due.Index == state.Applied.Index.Value && due.Digest != state.Digest.Value)
            {
                throw new InvalidDataException($"The object '{ArchiveNames.Point(due.Point)}' does not continue those before it: "
                    + $"group {state.Applied.Group.Value} has another history there. Restore an earlier time, or one after the next base.");
            }
        }
    }

    private static ArchivedLog? ReadLog(Stream logs)
    {
        if (logs.Position == logs.Length)
        {
            return null;
        }

        try
        {
            Span<byte> prefix = stackalloc byte[sizeof(uint)];
            logs.ReadExactly(prefix);
            byte[] encoded = new byte[Math.Min(BinaryPrimitives.ReadUInt32LittleEndian(prefix), logs.Length)];
            logs.ReadExactly(encoded);
            return ArchivedLog.Parser.ParseFrom(encoded);
        }
        catch (Exception fault) when (fault is EndOfStreamException or InvalidProtocolBufferException)
        {
            throw new InvalidDataException("The archived entries are damaged.", fault);
        }
    }

    private static void Apply(ReplicatedState state, ArchivedLog.Types.Entry entry, AppliedBatch results, ResultCheck? check)
    {
        var at = new Coordinate(
            state.Applied.Group, new ConfigEpoch(entry.ConfigEpoch), new LeaderEpoch(entry.LeaderEpoch), new LogIndex(entry.Index));
        try
        {
            if (!entry.HasCommands)
            {
                state.PassEntry(at);
                return;
            }

            CommandBatchReader.TryCount(entry.Commands.Span, out int count, out _);
            var batch = new CommandEntry(at.Position, entry.Commands.Memory, count, new LogTime(entry.TimeMs));
            if (check is null)
            {
                state.ApplyCommands(at, batch.Time, batch.Commands.Span, results);
            }
            else if (check.Apply(state, at, batch, results) is { } difference)
            {
                throw OtherBuild(state.Definition, difference.Description);
            }
        }
        catch (InvariantViolationException fault)
        {
            throw OtherBuild(state.Definition, $"it fails at entry {entry.Index} ({fault.Message.Split('\n')[0].TrimEnd('.')})");
        }
    }
}
