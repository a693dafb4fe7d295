using System.Globalization;

namespace ActorPhysics.Entities.Processes;

/// <summary>A wait as the state has it, such as <c>when HasResult then Settle</c>. Commas part several.</summary>
/// <param name="Subject">The name of the condition, the tag of the answer, or the delay.</param>
internal sealed record StoredWait(string Kind, string Subject, string Then)
{
    public const string Condition = "when";
    public const string Answer = "answer";
    public const string Delay = "after";

    private const string Separator = ", ";

    /// <summary>Says that a handler has run whose build lacked a condition. Release 0.5.0 takes it for an answer that never comes.</summary>
    public static StoredWait Unchecked { get; } = new(Answer, "unchecked", StepRunner.CheckTimer);

    public static StoredWait After(TimeSpan delay, string then) => new(Delay, delay.ToString("c", CultureInfo.InvariantCulture), then);

    public static string SubjectOf(ulong tag) => tag.ToString("x", CultureInfo.InvariantCulture);

    public static StoredWait? FindAnswer(StoredWait[] waits, ulong tag) =>
        Array.Find(waits, wait => wait.Kind == Answer && wait.Subject == SubjectOf(tag));

    public static string Join(IEnumerable<StoredWait> waits) => string.Join(Separator, waits);

    /// <exception cref="EntityException">The text was changed by hand.</exception>
    public static StoredWait[] AllOf(ProcessState state) => Array.FindAll(WithCauseOf(state), static wait => !WaitCause.IsOne(wait));

    /// <inheritdoc cref="AllOf"/>
    public static StoredWait[] WithCauseOf(ProcessState state) =>
        Array.ConvertAll(state.GetWaits().Split(Separator, StringSplitOptions.RemoveEmptyEntries), Parse);

    public override string ToString() => $"{Kind} {Subject} then {Then}";

    private static StoredWait Parse(string text) => text.Split(' ') is [(Condition or Answer or Delay) and var kind, var subject, "then", var then]
        ? new StoredWait(kind, subject, then)
        : throw new EntityException(EntityFailure.IncompatibleState, $"The process waits for '{text}', which this build does not understand.");
}
