package stackcmd

type StackView = stackView
