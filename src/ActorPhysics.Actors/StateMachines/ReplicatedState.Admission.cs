using ActorPhysics.Actors.StateMachines.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Actors.StateMachines;

/// <content>What a leader asks about a command before it logs it. None of this changes the state.</content>
public sealed partial class ReplicatedState
{
    private PartJudge? _judge;

    private PartJudge Judge => _judge ??= new PartJudge(Definition, _machine, TakeEffects);

    internal PartState StateOf(TransactionPartId part) => Transactions?.StateOf(part, Time, out _, out _) ?? PartState.Unknown;

    internal bool IsWriteLocked(SpaceKey[] keys) => Array.Exists(keys, key => Transactions?.WriterOf(key.Bytes) is not null);

    /// <summary>The key of a plain command, or no keys if it may change any. Null when the command fails whatever is locked.</summary>
    internal PartKeys? KeysOf(ReadOnlySpan<byte> command)
    {
        try
        {
            return Judge.TryGetKey(command, out ReadOnlySpan<byte> key) ? new PartKeys([new SpaceKey([.. key])], [])
                : _keys is null ? new PartKeys([], [])
                : null;
        }
        catch (Exception)
        {
            return null;
        }
    }

    /// <summary>The keys of a part. Null when the part fails whatever is locked.</summary>
    internal PartKeys? KeysOf(PartOrder part)
    {
        try
        {
            return Judge.FindKeys(part, out PartKeys keys) is null ? keys : null;
        }
        catch (Exception)
        {
            return null;
        }
    }
}
