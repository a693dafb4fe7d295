using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities;

/// <summary>A timer, message or call whose last attempt has failed, or the periods that a timer has missed.</summary>
public sealed class FailingWork
{
    internal FailingWork(string id, FailureRow row)
    {
        Id = id;
        Request = row.Work.Request;
        Reason = row.Work.LastFailure;
        Attempts = row.Work.Attempts;
        IsGivenUp = row.DeadLetter.Length > 0;
    }

    /// <summary>Of the entity that fails to handle it, or that has sent it to another type or system.</summary>
    public string Id { get; }

    public string Request { get; }

    public string Reason { get; }

    public long Attempts { get; }

    /// <summary>Whether it has become a dead letter.</summary>
    public bool IsGivenUp { get; }
}

/// <summary>The failing work of one entity type, oldest first. Missed periods come last.</summary>
public sealed class FailureList
{
    internal FailureList(IReadOnlyList<FailingWork> items, bool mayHaveMore)
    {
        Items = items;
        MayHaveMore = mayHaveMore;
    }

    /// <summary>At most 100.</summary>
    public IReadOnlyList<FailingWork> Items { get; }

    public bool MayHaveMore { get; }
}
