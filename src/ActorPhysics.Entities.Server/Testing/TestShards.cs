using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Testing;

/// <summary>Prepares the shards of a test host for a clock that jumps.</summary>
[Experimental("APINTERNAL")]
public static class TestShards
{
    public const string Space = EntityEnvelope.Name;

    private const int MaxKeysTried = 4096;

    public static void ExpireKeysBy(TimeProvider time, StateMachineRegistry machines)
    {
        // The application may use the name for a machine of its own.
        if (machines.TryGet(EntityMachine.Definition.Name, out StateMachineDefinition? machine) && machine == EntityMachine.Definition)
        {
            machines.Add(EntityMachine.OnTestClock(() => (ulong)Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds())));
        }
    }

    /// <summary>
    /// A shard's first commit sets the horizon of its receipts, which follows no jump afterwards. If that commit came after a jump, a message that
    /// failed before it would be too old for its retry.
    /// </summary>
    public static Task OpenAsync(NodeCore core)
    {
        IEnumerable<ByteString> keys = Enumerable.Range(0, MaxKeysTried)
            .Select(number => ByteString.CopyFromUtf8(string.Create(CultureInfo.InvariantCulture, $"start/{number}")));
        List<Task> commits = [];
        foreach (HostedGroup group in core.Replicas.All)
        {
            if (group.Leading is { Engine.State.Machine: EntityMachine, Ownership: { } ownership }
                && keys.FirstOrDefault(each => ownership.Owns(each.Span)) is { } key)
            {
                var committed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                byte[] empty = EntityRequests.Encode(new EntityRequest { Key = key, Commit = new Commit() });
                group.Local.Command(CommandKind.User, empty, _ => committed.SetResult());
                commits.Add(committed.Task);
            }
        }

        return Task.WhenAll(commits);
    }
}
