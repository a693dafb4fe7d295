using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Formats;

/// <summary>The names of the messages that carry answers.</summary>
internal static class AnswerNames
{
    private const string Prefix = "Answer<";
    private const string LatePrefix = "LateAnswer<";

    /// <summary>The name of the message that answers a request.</summary>
    public static string AnswerName(string request) => $"{Prefix}{request}>";

    /// <summary>The name of the request that a message of this name answers.</summary>
    public static string RequestIn(string answer) =>
        answer.StartsWith(Prefix, StringComparison.Ordinal) ? answer[Prefix.Length..^1] : answer;

    /// <summary>The name of the message that brings a reply after the time-out.</summary>
    public static string LateAnswerName(string request) => $"{AnswerNames.LatePrefix}{request}>";

    public static bool IsLateAnswer(Message message) =>
        message.Answer is not null && message.Name.StartsWith(AnswerNames.LatePrefix, StringComparison.Ordinal);
}
