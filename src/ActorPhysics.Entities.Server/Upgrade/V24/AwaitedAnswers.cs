using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>Matches the answers that the state of a put-back waits for with the entity's pending requests and queued answers.</summary>
internal sealed class AwaitedAnswers
{
    private readonly OwedItem[] _pending;
    private readonly HashSet<ByteString> _pendingIds;
    private readonly HashSet<ByteString> _awaited = [];
    private readonly HashSet<ByteString> _uncancelled = [];

    public AwaitedAnswers(in EntityWrite write, PutBack back, OwedItem[] pending)
    {
        _pending = pending;
        _pendingIds = [.. pending.Select(static item => item.Id)];
        foreach (AwaitedWork work in back.Awaited)
        {
            ByteString answer = ExportedRequests.AnswerIdOf(work, write.Key);
            _awaited.Add(answer);
            if (write.Context.MachineVersion >= EntityVersions.Release06
                && work is { IsCancelled: false, Send.Message.Answer: not { IsCancelled: true } })
            {
                _uncancelled.Add(answer);
            }
        }
    }

    public static bool IsCancelled(OwedItem item) => item is { Ending: Ending.Cancelled } or { Call.Message.Answer.IsCancelled: true };

    /// <summary>
    /// Null unless the state waits for the item. A request is made again if the undone history has cancelled it or has handled its time-out, so its
    /// further end belongs to that history.
    /// </summary>
    public bool? FindIsUndone(OwedItem item)
    {
        ByteString answer = ExportedRequests.AnswerIdOf(item);
        if (!_awaited.Contains(answer))
        {
            return null;
        }

        return (item.IsAnswered && !_pendingIds.Contains(answer)) || (IsCancelled(item) && _uncancelled.Contains(answer));
    }

    /// <summary>The ids of the awaited answers that are not under way.</summary>
    public IEnumerable<ByteString> FindFetchedAgain() =>
        _awaited.Except(_pending.Where(item => FindIsUndone(item) == false).Select(ExportedRequests.AnswerIdOf));
}
