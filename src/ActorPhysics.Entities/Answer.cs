using System.Collections;
using System.Text;
using ActorPhysics.Entities.Services;

namespace ActorPhysics.Entities;

/// <summary>One answer or several, of any type.</summary>
internal interface IMayFail
{
    bool HasFailed { get; }

    bool IsInDoubt { get; }
}

/// <summary>How a call to another system, or a question to another entity, ended.</summary>
/// <param name="Reply">The default value after a failure, or if the answer had no body.</param>
/// <param name="Failure">Null on success.</param>
/// <param name="IsInDoubt">Whether the request may have been carried out despite the failure. Otherwise it was certainly refused.</param>
public sealed record Answer<TRequest, TReply>(TRequest Request, TReply? Reply, string? Failure = null, bool IsInDoubt = false) : IMayFail
    where TRequest : IRequest<TReply>
{
    /// <summary>The HTTP status of a failure; null on success, and if the last attempt got no response.</summary>
    public int? Status { get; init; }

    /// <summary>The first 64 KiB of a failure's response; null on success, and if the last attempt got no response.</summary>
    public string? Body { get; init; }

    /// <summary>The call's <see cref="CallOptions.Name"/>; null if it had none.</summary>
    public string? Name { get; init; }

    /// <summary>
    /// Whether the call failed because the entity cancelled it. <see cref="IsInDoubt"/> says whether it may have been carried out before.
    /// </summary>
    public bool IsCancelled { get; init; }

    /// <summary>The id of the entity that was asked; null for a call to another system.</summary>
    public string? From { get; init; }

    /// <summary>Whether an entity did not reply in time. The request is still delivered, so this is in doubt.</summary>
    public bool IsTimedOut { get; init; }

    /// <summary>The body in our own JSON conventions, if the web service has declared its type.</summary>
    internal string? Error { get; init; }

    bool IMayFail.HasFailed => Failure is not null;

    /// <summary>
    /// Reads the body of a failure: by the web service's own JSON conventions if that declares its <c>ErrorType</c>, and otherwise in camel case.
    /// Returns null if there is none, or it is no such JSON, as with the page of a gateway.
    /// </summary>
    public TError? ErrorAs<TError>()
        where TError : class =>
            (Error ?? Body) is { } json ? (TError?)ServiceJson.Default.TryRead(Encoding.UTF8.GetBytes(json), typeof(TError)) : null;
}

/// <summary>The reply or refusal of an entity that came after the time-out of its <c>Ask</c> or <c>AskAll</c>. Its handler is optional.</summary>
public sealed class LateAnswer<TRequest, TReply>(Answer<TRequest, TReply> answer)
    where TRequest : IRequest<TReply>
{
    /// <summary>What the asker would have got in time.</summary>
    public Answer<TRequest, TReply> Answer => answer;
}

/// <summary>The answers to questions, calls or children that were awaited together, in the order of the requests.</summary>
public sealed class Answers<TRequest, TReply>(IEnumerable<Answer<TRequest, TReply>> answers) : IReadOnlyList<Answer<TRequest, TReply>>, IMayFail
    where TRequest : IRequest<TReply>
{
    private readonly List<Answer<TRequest, TReply>> _all = [.. answers];

    public int Count => _all.Count;

    bool IMayFail.HasFailed => _all.Exists(static answer => answer.Failure is not null);

    bool IMayFail.IsInDoubt => _all.Exists(static answer => answer.IsInDoubt);

    public Answer<TRequest, TReply> this[int index] => _all[index];

    public IEnumerator<Answer<TRequest, TReply>> GetEnumerator() => _all.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
