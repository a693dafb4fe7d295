using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text.Json.Serialization;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>Whether an inbox has seen a request.</summary>
public enum InboxVerdict
{
    /// <summary>The key is new: process the request.</summary>
    First = 0,

    /// <summary>A duplicate: return the stored result.</summary>
    Repeated = 1,

    /// <summary>Its key was used for another request: nothing happened, and there is no answer.</summary>
    KeyReused = 2,
}

/// <summary>An answer as an inbox keeps it.</summary>
/// <param name="Request">A hash of what was asked.</param>
/// <param name="At">When it was carried out.</param>
public sealed record InboxAnswer<TResult>(ulong Request, LogTime At, TResult Result);

/// <summary>
/// Deduplicates requests by idempotency key, across clients and sessions. It is immutable; keep it in the machine's state, with the keys that it
/// belongs to. Results are kept for <see cref="Retention"/> of log time, up to <see cref="MostAnswers"/>, and the oldest are dropped first. A later
/// duplicate counts as new.
/// </summary>
public sealed record Inbox<TResult>
{
    public const int MostAnswers = 1_000_000;

    /// <summary>How long answers are kept, unless they are too many.</summary>
    public static TimeSpan Retention => TimeSpan.FromDays(7);

    public static Inbox<TResult> Empty { get; } = new(ImmutableSortedDictionary.Create<string, InboxAnswer<TResult>>(StringComparer.Ordinal), ImmutableSortedDictionary<long, string>.Empty, 0);

    [JsonConstructor]
    public Inbox(ImmutableSortedDictionary<string, InboxAnswer<TResult>> answers, ImmutableSortedDictionary<long, string> order, long next)
    {
        ArgumentNullException.ThrowIfNull(answers);
        (Answers, Order, Next) = (answers.WithComparers(StringComparer.Ordinal), order, next);
    }

    /// <summary>By idempotency key.</summary>
    public ImmutableSortedDictionary<string, InboxAnswer<TResult>> Answers { get; private init; }

    /// <summary>The keys in the order of their first requests.</summary>
    public ImmutableSortedDictionary<long, string> Order { get; private init; }

    /// <summary>The number of the next request.</summary>
    public long Next { get; private init; }

    /// <summary>Looks up a key. If it is new, process the request and record the result with <see cref="With"/>.</summary>
    /// <param name="request">The request's bytes, to detect a key that is reused for another request.</param>
    public InboxVerdict Look(string key, ReadOnlySpan<byte> request, out TResult? first)
    {
        bool isKnown = Answers.TryGetValue(key, out InboxAnswer<TResult>? answer);
        bool isSame = isKnown && answer!.Request == XxHash3.HashToUInt64(request);
        first = isSame ? answer!.Result : default;
        return !isKnown ? InboxVerdict.First : isSame ? InboxVerdict.Repeated : InboxVerdict.KeyReused;
    }

    /// <summary>Returns an inbox that also holds this result.</summary>
    public Inbox<TResult> With(in ApplyContext context, string key, ReadOnlySpan<byte> request, TResult result)
    {
        Inbox<TResult> inbox = this;
        while (inbox.Order.Count > 0 && Oldest(inbox.Order) is var oldest
            && (inbox.Order.Count >= MostAnswers || context.Time.MillisecondsSince(inbox.Answers[oldest.Value].At) > (ulong)Retention.TotalMilliseconds))
        {
            inbox = inbox with { Answers = inbox.Answers.Remove(oldest.Value), Order = inbox.Order.Remove(oldest.Key) };
        }

        return inbox with
        {
            Answers = inbox.Answers.Add(key, new InboxAnswer<TResult>(XxHash3.HashToUInt64(request), context.Time, result)),
            Order = inbox.Order.Add(inbox.Next, key),
            Next = inbox.Next + 1,
        };
    }

    private static KeyValuePair<long, string> Oldest(ImmutableSortedDictionary<long, string> order)
    {
        using ImmutableSortedDictionary<long, string>.Enumerator first = order.GetEnumerator();
        first.MoveNext();
        return first.Current;
    }
}
